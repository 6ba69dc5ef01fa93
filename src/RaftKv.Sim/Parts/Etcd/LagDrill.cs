using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.Server;
using RaftKv.Sim.Etcd;
using static RaftKv.Sim.Parts.EtcdLab;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Calls a follower that has answered a write and not applied it. Each call must wait for that write. One that may be
/// stale gives up after a heartbeat interval, and then the next one does not wait.
/// </summary>
internal sealed class LagDrill(Rig rig, EtcdLab lab, KvServer follower, EtcdServices member)
{
    private static readonly RangeRequest _stale = new() { Key = Bytes("late"), Serializable = true };

    public async Task RunAsync()
    {
        IMessage[] requests =
        [
            _stale, new StatusRequest(), new MemberListRequest { Linearizable = true }, new AlarmRequest(),
            new WatchRequest { CreateRequest = new() { Key = _stale.Key } },
            new WatchRequest { ProgressRequest = new() },
        ];
        var applying = await WriteAsync();
        var calls = Array.ConvertAll(requests, request => new LabCall(member, request, Login.Root));
        await rig.SleepAsync(Rig.Moment);
        rig.Same("the early responses", calls.SelectMany(call => call.Responses), []);
        await CatchUpAsync(applying);
        rig.Same("the numbers of responses", calls.Select(call => call.Responses.Count), calls.Select(_ => 1));
        Array.ForEach(calls, call => call.Cancel());
        await GiveUpAsync();
        await LeaveAsync();
        rig.Equal("the number of awaited writes", follower.StateMachine.Awaited.Count, 0);
    }

    private async Task GiveUpAsync()
    {
        var applying = await WriteAsync();
        var began = rig.Now;
        await new LabCall(member, _stale, Login.Root).End;
        rig.Equal("the wait of a stale read", rig.Now - began, follower.Replica.Raft.Options.HeartbeatInterval);
        var status = await lab.AskAsync<StatusResponse>(member, new StatusRequest());
        rig.Equal("the revision in a status", status.Header.Revision, lab.Cluster.Leader.StateMachine.Revision);
        await CatchUpAsync(applying);
    }

    /// <summary>A client that leaves while it waits for progress must leave no watch behind.</summary>
    private async Task LeaveAsync()
    {
        var applying = await WriteAsync();
        var stream = new LabCall(member, new WatchRequest { ProgressRequest = new() }, Login.Root);
        await rig.SleepAsync(Rig.Moment);
        stream.Cancel();
        await stream.End;
        rig.Equal("the number of watches", follower.Watches.All.Count(), 0);
        await CatchUpAsync(applying);
    }

    /// <returns>What the follower waits for before it applies the write.</returns>
    private async Task<TaskCompletionSource> WriteAsync()
    {
        var applying = new TaskCompletionSource();
        follower.Replica.Snapshots.Delay = () => applying.Task;
        var put = new RequestOp { RequestPut = new() { Key = _stale.Key } };
        await lab.AskAsync<TxnResponse>(member, new TxnRequest { Success = { put } });
        return applying;
    }

    private Task CatchUpAsync(TaskCompletionSource applying)
    {
        applying.SetResult();
        ((IReplicaLoop)follower.Replica).ScheduleTurn();
        return rig.SleepAsync(Rig.Moment);
    }
}
