namespace RaftKv.Sim.World;

/// <summary>
/// The kinds of trace lines. Their numbers are part of the trace hash, so append new ones. Some kinds also describe the
/// two numbers that a line adds to the hash.
/// </summary>
internal enum TraceKind
{
    /// <summary>A scheduled event fired: a timer, an arrival, a disk completion.</summary>
    Event = 1,

    /// <summary>A node started or restarted.</summary>
    Start = 2,

    /// <summary>The process of a node ended, by a crash or by its own exit.</summary>
    Crash = 3,

    /// <summary>A node was paused.</summary>
    Pause = 4,

    /// <summary>A paused node went on.</summary>
    Resume = 5,

    /// <summary>A connection was opened, refused or closed.</summary>
    Connection = 6,

    /// <summary>Bytes reached a node.</summary>
    Deliver = 7,

    /// <summary>Bytes were lost.</summary>
    Lose = 8,

    /// <summary>A disk flushed data.</summary>
    Disk = 9,

    /// <summary>A clock changed its rate or jumped.</summary>
    Clock = 10,

    /// <summary>A fault was injected or healed.</summary>
    Fault = 11,

    /// <summary>A client called an operation, or an operation ended.</summary>
    Client = 12,

    /// <summary>A node wrote a log message.</summary>
    Node = 13,

    /// <summary>The seed failed.</summary>
    Failure = 14,

    /// <summary>An administrator asked for a change of membership.</summary>
    Membership = 15,

    /// <summary>
    /// The role, term or commit index of a server changed. First number: role (highest byte) and term; second: commit
    /// index.
    /// </summary>
    State = 16,

    /// <summary>
    /// A host lost all or most of its links (second number 0), or got them back (1). First: its index.
    /// </summary>
    CutOff = 17,

    /// <summary>A partition began (the sizes of the two groups), or all links were healed (0 and 0).</summary>
    Partition = 18,

    /// <summary>A server answered a read of its own host. First number: applied index; second: status.</summary>
    Probe = 19,

    /// <summary>A server may answer a read. First number: the index to apply before; second: 1 if by lease.</summary>
    Read = 20,

    /// <summary>A program wrote a line to its console.</summary>
    Output = 40,

    /// <summary>A program has ended. First number: its exit code.</summary>
    Exit = 41,

    /// <summary>A program has begun a statement in SQLite. The line is not in the hash.</summary>
    Sql = 42,

    /// <summary>A request to a program has ended with an exception. The line is not in the hash.</summary>
    Exception = 43,

    /// <summary>The fault <c>threads</c> has stopped a thread of a program. The line is not in the hash.</summary>
    Switch = 44,
}
