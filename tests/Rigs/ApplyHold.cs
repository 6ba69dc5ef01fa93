using RaftKv.Server;

namespace RaftKv.Rigs;

/// <summary>Keeps a replica from applying entries and from restoring a snapshot, until it is disposed.</summary>
internal sealed class ApplyHold(Action release) : IDisposable
{
    public static ApplyHold On<TResult>(Replica<TResult> replica)
    {
        var end = new TaskCompletionSource();
        replica.Snapshots.Delay = () => end.Task;
        replica.Applier.MayApply = _ => end.Task.IsCompleted;
        return new ApplyHold(() =>
        {
            end.SetResult();
            ((IReplicaLoop)replica).ScheduleTurn();
        });
    }

    public void Dispose() => release();
}
