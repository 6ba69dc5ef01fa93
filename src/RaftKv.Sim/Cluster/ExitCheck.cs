using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// A node must exit when its disk fails, and each exit needs a cause that the seed has injected. A full disk is no such
/// cause once the node runs, and neither is an error in a spill.
/// </summary>
internal sealed class ExitCheck(SimWorld world, Machine machine)
{
    public const string Property = "every exit has a cause";

    /// <summary>The errors that the node must survive.</summary>
    private readonly List<Exception> _harmless = [];

    /// <summary>Raised when a running node meets its full disk.</summary>
    public event Action? MetFullDisk;

    /// <summary>Whether a file that the node needs had an error, or the others could not help with a repair.</summary>
    /// <remarks>
    /// <see cref="KnownCluster"/> requires injected damage for each repair. A lone node gets no help later either: the
    /// readable part of its log names former members.
    /// </remarks>
    public bool HasCause(Exception failure, bool isAlone = false)
    {
        if (failure is not IOException || _harmless.Contains(failure.GetBaseException()))
            return false;
        // Only a start may need to delete a file at once.
        if (Machine.IsRefusedDeletion(failure))
            return machine.Node is null;
        if (InjectedFaultException.HasCaused(failure) || machine.Host.DiskFaults.HasReturnedWrongBytes)
            return true;
        return failure.InnerException is ClerkRefusedException refusal
            ? DiskSize.IsRefusal(refusal)
            : !isAlone && failure.InnerException is ClerkException;
    }

    /// <summary>A removed member delays no version of a class, and may still get the entry that begins one.</summary>
    public bool IsRemovedAndTooOld(Exception failure) =>
        failure.GetBaseException() is ProgramTooOldException
        && machine.Server?.Replica.Raft is { IsRemoved: true } raft && raft.ConfigurationIndex <= raft.CommitIndex;

    /// <summary>Fails the run if the node goes on after the error that its disk is reporting.</summary>
    public void RequireExit()
    {
        var error = machine.Host.DiskFaults.ReportedError;
        var fault = error?.InnerException as InjectedFaultException;
        var file = fault?.File ?? "";
        // The file of the health check holds no data, so the node only reports its error.
        var isOfProbe = file.EndsWith(DiskProbe.FileName, StringComparison.Ordinal);
        // Without room for its promise, a node gives none.
        var isOfPromise = fault is { IsDiskFull: true } && file.Contains(PromiseFile.Name, StringComparison.Ordinal);
        // A start goes on without room for its first record of the runtime.
        var isOfRuntime = fault is { IsDiskFull: true } && file.Contains(RuntimeFile.Name, StringComparison.Ordinal);
        if (isOfProbe || isOfPromise || isOfRuntime || Machine.IsRefusedDeletion(error))
            return;
        var isFull = fault is { IsDiskFull: true } && IsGrowing(file);
        if (!isFull && !file.EndsWith(SpillFile.Suffix, StringComparison.Ordinal))
        {
            var isOfStart = machine.Node is null && file.StartsWith(SnapshotHeader.Prefix, StringComparison.Ordinal);
            RequireExit(error?.Message ?? "an error", isOfStart ? WatchForRepair() : static () => false);
        }
        // A start may end instead, and say how much room it needs.
        else if (machine.Node is not null)
        {
            _harmless.Add(fault!);
            if (isFull)
                MetFullDisk?.Invoke();
        }
    }

    private static bool IsGrowing(string file) => file == SimScratchFile.Name
        || file.Contains(SnapshotHeader.Prefix, StringComparison.Ordinal)
        || file.Contains(BlankSegment.Prefix, StringComparison.Ordinal);

    /// <summary>
    /// A start reads ahead in a snapshot, so it may give up a damaged one before it sees an error there. That is right
    /// if it then replaces all its data.
    /// </summary>
    private Func<bool> WatchForRepair()
    {
        var loop = machine.Host.Platform!.Loop;
        var isRepaired = false;
        Moments.Listener += moment => isRepaired |= moment == Moment.RepairReplaces && loop.IsCurrent;
        return () => isRepaired;
    }

    private void RequireExit(string error, Func<bool> isRepaired)
    {
        var loop = machine.Host.Platform!.Loop;
        var deadline = machine.Options.Replica.Raft.ElectionTimeout;
        world.After(deadline, () =>
        {
            // A node that has lost its files keeps running, and promises nothing any more.
            if (loop.IsStopped || isRepaired() || machine.Server is { Replica.Raft.IsWithdrawn: true })
                return;
            // A node that has not begun to serve first removes its unfinished files, which takes as long as its disk.
            if (machine.Host.IsPaused || machine.Node is null)
            {
                RequireExit(error, isRepaired);
                return;
            }

            world.Fail(
                "a server stops when its disk fails",
                $"{machine.Host} still runs {Seconds.Duration(deadline)} after its disk has reported: {error}");
        });
    }
}
