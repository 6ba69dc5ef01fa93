using RaftKv.Etcd.Protocol;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Saves a snapshot, while the caller goes on with other operations.</summary>
internal sealed class SnapshotOperations(Operation operation)
{
    public Task RunAsync() => operation.InBackground(Activity.Snapshot, async () =>
    {
        var login = await operation.LogInAsync();
        var deadline = operation.Client.ElectionTimeout * operation.Pick(1, 6, 12);
        await operation.Client.EndAsync(operation.Open(new SnapshotRequest(), login), deadline);
    });
}
