using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Puts and gets one key with a <see cref="GoClient"/>. It waits for each as long as a Clerk would.</summary>
internal sealed class SteadyClient(EtcdClient client)
{
    private const string Key = "steady";

    private readonly GoClient _go = new(
        client.Host, [.. client.Notes.Members.Hosts.Take(client.Notes.Configuration.Nodes)], client.ElectionTimeout,
        (request, member) => client.Open(request, member, Login.Root, requiresLeader: false));

    private int _values;

    public Task RunAsync(AvailabilityCheck check) => check.RunAsync(
        client.Host.Platform!.Time,
        write: () => IsServedAsync(KeyRequests.Put(Key, $"{Key}.{++_values}")),
        read: () => IsServedAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(Key) }));

    private async Task<bool> IsServedAsync(IMessage request) =>
        (await _go.CallAsync(request, client.Notes.Configuration.Workload.AttemptTimeout)).Response is not null;
}
