using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Asks a user's state machine about the commands that the log had at the start. Another build may have stored them.
/// This build has checked all later ones before it stored them.
/// </summary>
internal sealed class ReplayCheck<TResult>
{
    private readonly IReplicaMachine<TResult> _machine;
    private readonly LogIndex _lastStored;
    private readonly SuspectFile _suspicion;
    private readonly ReplicaNotices _notices;
    private volatile string? _fault;

    /// <summary>Entries come in order, and again if their batch ends early. Each needs one check only.</summary>
    private LogIndex _lastReadable;

    public ReplayCheck(
        IReplicaMachine<TResult> machine, LogIndex lastStored, SuspectFile suspicion, ReplicaNotices notices)
    {
        _machine = machine;
        _lastStored = lastStored;
        _suspicion = suspicion;
        _notices = notices;
        JudgeSnapshot();
    }

    /// <summary>Says that the state has a command which its build refused. Any thread may read it.</summary>
    public string? Fault => _fault;

    /// <inheritdoc cref="SuspectFile.Entry"/>
    public LogIndex SuspectEntry => _suspicion.Entry;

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
        if (_machine.ChecksOnlyFormat)
            throw Refusal(entry.Index, problem);
        _suspicion.Entry = entry.Index;
        Report($"it has applied entry {entry.Index}, which this build refuses: {CommandMessage.AsOneLine(problem)}");
    }

    /// <summary>Notes that the leader's snapshot has replaced the state. A sound one ends the fault.</summary>
    public void Restored(SnapshotId snapshot)
    {
        _suspicion.Restored(snapshot.Index);
        JudgeSnapshot();
    }

    private void JudgeSnapshot()
    {
        if (_suspicion.Entry == LogIndex.Zero)
            _fault = null;
        else
            Report($"its snapshot contains entry {_suspicion.Entry}, which a build has applied although it refused it");
    }

    private void Report(string cause)
    {
        _fault = $"{cause}. If a newer build wrote it, this server may have wrong data: deploy that build, and replace "
            + "the server if this fault stays. If only a limit has become stricter, move that limit out of "
            + $"WhyUnreadable. If the fault stays then, stop the server, and delete its file {_suspicion.Name}";
        _notices.AppliedUnreadable(_fault);
    }

    private string? WhyUnreadable(in LogEntry entry)
    {
        var isUnchecked = entry.Index > _lastReadable && entry.Index <= _lastStored;
        if (!isUnchecked || entry.Kind != EntryKind.Command || (_fault is not null && !_machine.ChecksOnlyFormat))
            return null;
        var problem = ForeignCommand.WhyUnreadable(_machine, entry.Data);
        if (problem is null)
            _lastReadable = entry.Index;
        return problem;
    }
}
