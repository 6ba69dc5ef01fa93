using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Puts and gets one key at the healthy voters in turn. It waits for each as long as a Clerk would.</summary>
internal sealed class SteadyClient(EtcdClient client, Func<List<Machine>> healthyVoters)
{
    private const string Key = "steady";

    private int _values;
    private int _turn;

    public Task RunAsync(AvailabilityCheck check) => check.RunAsync(
        client.Host.Platform!.Time,
        write: () => IsServedAsync(KeyRequests.Put(Key, $"{Key}.{++_values}")),
        read: () => IsServedAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(Key) }));

    private async Task<bool> IsServedAsync(IMessage request)
    {
        var voters = healthyVoters();
        var voter = voters[_turn % voters.Count];
        var member = client.Notes.Members.Hosts.ToList().IndexOf(voter.Host);
        var call = client.Open(request, member, Login.Root, requiresLeader: true);
        var ended = await client.EndAsync(call, client.Notes.Configuration.Workload.AttemptTimeout);
        // A healthy member may not reach a faulty leader, which still leads the others.
        if (ended.Response is null or RangeResponse)
            _turn++;
        return ended.Response is not null;
    }
}
