using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Asks a user's state machine about the commands that the log had at the start. Another build may have stored them.
/// This build has checked all later ones before it stored them.
/// </summary>
internal sealed class ReplayCheck<TResult>(IReplicaMachine<TResult> machine, Raft raft, long acceptedThrough)
{
    private readonly LogIndex _lastStored = raft.LastIndex;

    /// <summary>Entries come in order, and again if their batch ends early. Each needs one check only.</summary>
    private LogIndex _lastReadable = new(acceptedThrough);

    /// <summary>The exception that keeps a build from going past a command that it refuses.</summary>
    /// <param name="index">The first such command.</param>
    /// <param name="problem">Why the build refuses it.</param>
    /// <param name="last">The last such command in the log.</param>
    public static InvalidDataException Refusal(LogIndex index, string problem, LogIndex last) => new(
        $"This build refuses the command in entry {index}: {CommandMessage.AsOneLine(problem).TrimEnd('.')}. Nothing "
        + "is lost. If a newer build has written it, start that build again on this directory, or replace this server. "
        + "If only a limit has become stricter, move that limit out of WhyUnreadable, or set "
        + $"{nameof(ReplicaOptions.AcceptRefusedThroughEntry)} to {last}.");

    /// <summary>Whether a command can be applied without a call of <see cref="Admit"/>.</summary>
    public bool IsReadable(in LogEntry entry) => WhyUnreadable(entry) is null;

    /// <summary>Call this before a committed command is applied.</summary>
    /// <exception cref="InvalidDataException">The state machine refuses the command.</exception>
    public void Admit(in LogEntry entry)
    {
        if (WhyUnreadable(entry) is not { } problem)
            return;
        var last = raft.LastIndex;
        while (last > entry.Index && IsReadableAnew(raft.Log[last]))
            last = last.Previous;
        throw Refusal(entry.Index, problem, last);
    }

    private bool IsReadableAnew(in LogEntry entry) =>
        entry.Kind != EntryKind.Command || ForeignCommand.WhyUnreadable(machine, entry.Data) is null;

    private string? WhyUnreadable(in LogEntry entry)
    {
        if (entry.Index <= _lastReadable || entry.Index > _lastStored || entry.Kind != EntryKind.Command)
            return null;
        var problem = ForeignCommand.WhyUnreadable(machine, entry.Data);
        if (problem is null)
            _lastReadable = entry.Index;
        return problem;
    }
}
