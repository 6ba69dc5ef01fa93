namespace Labs;

/// <summary>Everything that a Raft server can use. No method waits, and none calls back before it returns.</summary>
public interface IRaftHost
{
    /// <summary>The id of this server, from 1. Server 2 is called n2.</summary>
    int Id { get; }

    /// <summary>The ids of all other servers.</summary>
    IReadOnlyList<int> Peers { get; }

    /// <summary>The simulated time since this life began.</summary>
    TimeSpan Now { get; }

    /// <summary>
    /// Sends a <see cref="Request"/>, or a message of your own. It leaves when your method returns. It may be lost,
    /// overtaken or repeated, and so may its reply. A reply to an earlier life of this server never arrives.
    /// </summary>
    void Send(int to, object message);

    /// <summary>Calls an action once, after a delay. This replaces an earlier timer with the same name.</summary>
    void SetTimer(string name, int milliseconds, Action elapsed);

    /// <summary>Stops the timer with this name, if it is set.</summary>
    void CancelTimer(string name);

    /// <summary>Draws a number from <paramref name="least"/> to <paramref name="most"/>, both included.</summary>
    int Random(int least, int most);

    /// <summary>Replaces the content of the disk with a copy of these values, at once and in one piece.</summary>
    void Save(int currentTerm, int? votedFor, RaftLog log);

    /// <summary>Returns a copy of what <see cref="Save"/> has written last, in any life; null: nothing.</summary>
    SavedState? Load();

    /// <summary>Gives the command of a committed entry to the service.</summary>
    void Apply(int index, object? command);

    /// <summary>Replaces the state of the service with a snapshot. The next entry to apply follows it.</summary>
    void Restore(Snapshot snapshot);

    /// <summary>Adds a line to the trace and the picture of the run.</summary>
    void Print(string text);
}

/// <summary>The content of a server's disk.</summary>
/// <param name="CurrentTerm">The saved term.</param>
/// <param name="VotedFor">The saved vote.</param>
/// <param name="Log">The saved log, with its snapshot.</param>
public sealed record SavedState(int CurrentTerm, int? VotedFor, RaftLog Log);
