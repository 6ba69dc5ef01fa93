using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Takes away what a waiter for a lock or an election depends on. Random calls hardly ever do.</summary>
internal sealed class WaiterLosses(Operation operation, Line line)
{
    private Notes Notes => operation.Notes;

    /// <summary>Strikes a caller behind the owner, if there is one.</summary>
    public async Task StrikeAsync()
    {
        var read = await operation.CallAsync(line.Range, Login.Root);
        if (read.Response is not RangeResponse { Kvs.Count: > 1 } queue || Notes.HaveFaultsEnded)
            return;
        var waiters = queue.Kvs.OrderBy(pair => pair.CreateRevision).Skip(1).ToArray();
        var waiter = waiters[operation.Choose(waiters.Length)];
        var call = Notes.Calls.FindLast(each => !each.HasEnded && Line.Of(each.Request)?.Name == line.Name);

        // An operator starts and stops the members itself.
        var mayRestart = call is not null && Notes.Configuration.Operator is null;
        var wholeLine = new DeleteRangeRequest { Key = line.Range.Key, RangeEnd = line.Range.RangeEnd };
        var strike = operation.Weighted<Func<Task>>(
            (3, () => DeleteAsync(new LeaseRevokeRequest { ID = waiter.Lease })),
            (2, () => DeleteAsync(new DeleteRangeRequest { Key = waiter.Key })),
            (1, () => DeleteAsync(wholeLine)),
            (call?.Login?.User == UserOperations.Busiest ? 12 : 0, SuspendUserAsync),
            (mayRestart ? 1 : 0, () => RestartAsync(call!.Member)));
        await strike();
    }

    private async Task DeleteAsync(IMessage request)
    {
        if ((await operation.CallAsync(request, Login.Root)).Response is not null)
            Notes.Members.Situations.Reach(Situation.WaiterLosesItsKey);
    }

    /// <summary>The owner goes on meanwhile, so the lock may become free while the user is away.</summary>
    private Task SuspendUserAsync()
    {
        Notes.Begin(Activity.Caller, new UserOperations(operation).SuspendUserAsync);
        return operation.PauseAsync(0.3);
    }

    private Task RestartAsync(int member)
    {
        Notes.Members.Restart(member);
        return operation.PauseAsync(0.3);
    }
}
