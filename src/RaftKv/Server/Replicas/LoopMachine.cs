using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>Lets a replica run an <see cref="IStateMachine{TResult}"/>, whose calls run on the loop.</summary>
internal sealed class LoopMachine<TResult>(IStateMachine<TResult> machine) : IReplicaMachine<TResult>
{
    private readonly IAppliesInSlices<TResult>? _slices = machine as IAppliesInSlices<TResult>;

    public long StateBytes => machine.StateBytes;

    public ulong StateHash => machine.StateHash;

    public bool CanCutChanges => machine.CanCutChanges;

    public bool RunsOffLoop => false;

    public bool IsApplying => _slices is { IsApplying: true };

    public MachineDiskWait? DiskWait => null;

    public IReplicaOwner Owner => IReplicaOwner.None;

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) => machine.WhyUnreadable(command);

    /// <summary>Such a machine begins empty.</summary>
    public Task ClearAsync() => Task.CompletedTask;

    public bool TryApply(in LogEntry command, ICommandFeed feed, out TResult result)
    {
        if (_slices is not null)
            return _slices.TryApply(command.Index, command.Data, out result);
        try
        {
            result = machine.Apply(command.Index, command.Data);
            return true;
        }
        catch (Exception failure)
        {
            FailedEntry.Mark(failure, command.Index);
            throw;
        }
    }

    public Task ApplyAsync(LogEntry command)
    {
        machine.Apply(command.Index, command.Data);
        return Task.CompletedTask;
    }

    public async Task<(ReadOutcome Outcome, TResult? Answer)> QueryAsync(
        Replica<TResult> replica, ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        var outcome = await replica.ReadAsync();
        return (outcome, outcome.Status == ReadStatus.Ready ? machine.Query(query) : default);
    }

    public ISnapshotCut Cut(bool isChanges = false) => isChanges ? machine.CutChanges() : machine.Cut();

    public ISnapshotRestore BeginRestore() => machine.BeginRestore();

    /// <summary>No call outlasts its turn.</summary>
    public void Close()
    {
    }

    /// <summary>An exception of the machine goes into the task, so that it keeps no other machine open.</summary>
    public async Task ReleaseAsync() => await UserObjects.DisposeAsync(machine);
}
