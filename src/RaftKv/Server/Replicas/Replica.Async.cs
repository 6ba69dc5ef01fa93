using RaftKv.Consensus;

namespace RaftKv.Server;

// A replica needs these members for an IAsyncStateMachine. The folder Async has the rest.
public sealed partial class Replica<TResult>
{
    /// <summary>The approximate memory of a caller that waits for its result.</summary>
    private const int CallerBytes = 512;

    /// <summary>So many callers do not count, because a machine that keeps up may have them, too.</summary>
    private const int UsualCallers = 1_000;

    private static readonly ProposalOutcome<TResult> _machineBehind = new(
        ProposalStatus.Busy, default, NodeId.None, "the log grows faster than the state machine applies it");

    private static readonly ProposalOutcome<TResult> _machineWaits =
        new(ProposalStatus.Busy, default, NodeId.None, MachineDiskWait.Problem);

    private AsyncMachine<TResult>? Async => _machine as AsyncMachine<TResult>;

    /// <summary>Whether unapplied commands and their callers fill the memory of the leader's log.</summary>
    private bool IsMachineBehind => Applied < _raft.CommitIndex && Async is not null && _raft.Role == Role.Leader
        && Snapshots.LogBytes + (CallerBytes * Math.Max(0L, _pending.Count - UsualCallers)) >= _options.MaxLogBytes;

    /// <summary>Queries the state machine. An asynchronous one gets the token, and skips a cancelled query.</summary>
    internal Task<(ReadOutcome Outcome, TResult? Answer)> QueryOrCancelAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        Async?.Queries.AskAsync(this, query, cancellationToken) ?? QueryOnLoopAsync(query);

    private void Attach(AsyncMachine<TResult> machine)
    {
        machine.BatchEnded = _inbox.ScheduleTurn;
        // The results come from this server's machine, so its proposals have no answer before the disk has space.
        machine.DiskWait.Waits += _pending.Deposed;
        machine.DiskWait.Waits += new WaitingMachineLeader<TResult>(this, _peers.Others).TryHandOver;
    }

    /// <summary>Submits a command, and gives it up as soon as the machine waits for disk space.</summary>
    private async Task<ProposalOutcome<TResult>> SubmitUnlessFullAsync(
        MachineDiskWait disk, ReadOnlyMemory<byte> command, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (disk.IsWaiting)
            return _machineWaits;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(disk.Token, cancellationToken);
        return await Submissions.SubmitAsync(command, timeout, either.Token);
    }

    private async Task<(ReadOutcome Outcome, TResult? Answer)> QueryOnLoopAsync(ReadOnlyMemory<byte> query)
    {
        var outcome = await ReadAsync();
        return (outcome, outcome.Status == ReadStatus.Ready ? _machine.Query(query) : default);
    }
}
