namespace RaftKv.Torture.Loads;

/// <summary>What a client does after it has sent all its calls at once.</summary>
internal enum Behaviour
{
    /// <summary>Reads nothing, like a process that is stopped.</summary>
    Pauses,

    /// <summary>Has many connections, and reads a little from each. In HTTP/2, its window is small.</summary>
    ReadsSlowly,

    /// <summary>Resets its connections when the first answer arrives.</summary>
    Vanishes,

    /// <summary>Reads as fast as it can.</summary>
    Reads,
}
