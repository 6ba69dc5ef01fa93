namespace RaftKv.Sim.World;

/// <summary>The kind of a message that is about to reach a process.</summary>
/// <param name="Receiver">The index of its host.</param>
/// <param name="Type">The type of a single message; null for the bytes of a connection.</param>
/// <param name="IsAnswer">Whether it is the reply to a request.</param>
/// <param name="Sender">The index of the other host of a connection; null for a single message.</param>
internal readonly record struct Arrival(int Receiver, Type? Type, bool IsAnswer = false, int? Sender = null)
{
    /// <summary>
    /// Compares two arrivals at one host. It runs for each message, and is faster than <c>Equals</c>.
    /// </summary>
    public bool IsLike(in Arrival other) => Type == other.Type && IsAnswer == other.IsAnswer && Sender == other.Sender;
}
