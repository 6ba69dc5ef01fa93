using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Asks a user's state machine about the commands that the log had at the start. Another build may have stored them.
/// This build has checked all later ones before it stored them.
/// </summary>
internal sealed class ReplayCheck<TResult>(IStateMachine<TResult> machine, LogIndex lastStored, ReplicaNotices notices)
{
    private volatile string? _fault;

    /// <summary>Entries come in order, and again if their batch ends early. Each needs one check only.</summary>
    private LogIndex _lastReadable;

    /// <summary>Says that the state has a command which this build refuses. Any thread may read it.</summary>
    public string? Fault => _fault;

    /// <summary>The exception that keeps a build from going past a command whose format it does not know.</summary>
    public static InvalidDataException Refusal(LogIndex index, string problem) => new(
        $"This build cannot read the command in entry {index}: {CommandMessage.AsOneLine(problem)}. A newer build has "
        + "written it. Start that build again on this directory; nothing is lost.");

    /// <summary>Whether a command can be applied without a call of <see cref="Admit"/>.</summary>
    public bool IsReadable(in LogEntry entry) => WhyUnreadable(entry) is null;

    /// <summary>Call this before a committed command is applied.</summary>
    /// <exception cref="InvalidDataException">The state machine does not know the command's format.</exception>
    public void Admit(in LogEntry entry)
    {
        if (WhyUnreadable(entry) is not { } problem)
            return;
        if (machine.ChecksOnlyFormat)
            throw Refusal(entry.Index, problem);
        _fault = $"it has applied entry {entry.Index}, which this build refuses: {CommandMessage.AsOneLine(problem)}. "
            + "If a newer build wrote it, this server may have other data than the rest: deploy that build, and "
            + "replace the server. If a limit has become stricter, move that limit out of WhyUnreadable";
        notices.AppliedUnreadable(_fault);
    }

    /// <summary>Ends the fault, because the leader's snapshot has replaced the state.</summary>
    public void Restored() => _fault = null;

    private string? WhyUnreadable(in LogEntry entry)
    {
        var isUnchecked = entry.Index > _lastReadable && entry.Index <= lastStored;
        if (!isUnchecked || entry.Kind != EntryKind.Command || _fault is not null)
            return null;
        var problem = ForeignCommand.WhyUnreadable(machine, entry.Data);
        if (problem is null)
            _lastReadable = entry.Index;
        return problem;
    }
}
