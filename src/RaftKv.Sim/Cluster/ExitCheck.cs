using RaftKv.Client;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Cluster;

/// <summary>A node must exit when its disk fails, and each exit needs a cause that the seed has injected.</summary>
internal sealed class ExitCheck(SimWorld world, Machine machine)
{
    public const string Property = "every exit has a cause";

    /// <summary>The last error that has hit only an <see cref="OptionalSnapshot"/>.</summary>
    private InjectedFaultException? _harmless;

    /// <summary>Raised when the node has given up an <see cref="OptionalSnapshot"/>, and still runs.</summary>
    public event Action? SurvivedFullDisk;

    /// <summary>Whether a file that the node needs had an error, or the others could not help with a repair.</summary>
    /// <remarks>
    /// <see cref="KnownCluster"/> requires injected damage for each repair. A lone node gets no help later either: the
    /// readable part of its log names former members.
    /// </remarks>
    public bool HasCause(Exception failure, bool isAlone = false)
    {
        if (failure is not IOException || failure.GetBaseException() == _harmless)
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
        failure is IOException && failure.Message.Contains("start the newer program", StringComparison.Ordinal)
        && machine.Server?.Replica.Raft is { IsRemoved: true } raft && raft.ConfigurationIndex <= raft.CommitIndex;

    /// <summary>Fails the run if the node goes on after the error that its disk is reporting.</summary>
    public void RequireExit()
    {
        var error = machine.Host.DiskFaults.ReportedError;
        var fault = error?.InnerException as InjectedFaultException;
        // The file of the health check holds no data, so the node only reports its error.
        var isOfProbe = fault?.File?.EndsWith(DiskProbe.FileName, StringComparison.Ordinal) == true;
        // Without room for its promise, a node gives none.
        var isOfPromise = fault?.File?.Contains(PromiseFile.Name, StringComparison.Ordinal) == true
            && DiskFullException.IsCauseOf(error!);
        if (isOfProbe || isOfPromise || Machine.IsRefusedDeletion(error))
            return;
        var snapshot = OptionalSnapshot.HitBy(fault, machine);
        // Commands write to the scratch file, too.
        if (snapshot is not null && fault!.File != SimScratchFile.Name)
            _harmless = fault;
        RequireExit(error?.Message ?? "an error", snapshot);
    }

    private void RequireExit(string error, OptionalSnapshot? snapshot)
    {
        var loop = machine.Host.Platform!.Loop;
        var deadline = machine.Options.Replica.Raft.ElectionTimeout;
        world.After(deadline, () =>
        {
            // A node that has lost its files keeps running, and promises nothing any more.
            if (loop.IsStopped || machine.Server is { Replica.Raft.IsWithdrawn: true })
                return;
            if (snapshot is { IsGivenUp: true })
            {
                SurvivedFullDisk?.Invoke();
                return;
            }

            // A node that has not begun to serve first removes its unfinished files, which takes as long as its disk.
            if (machine.Host.IsPaused || machine.Node is null || snapshot is { IsOpen: true })
            {
                RequireExit(error, snapshot);
                return;
            }

            world.Fail(
                "a server stops when its disk fails",
                $"{machine.Host} still runs {Seconds.Duration(deadline)} after its disk has reported: {error}");
        });
    }
}
