using RaftKv.Maintenance;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Starts the servers of a class with <c>Start=Auto</c>, so that they found their cluster by themselves while faults
/// occur. In the end, it checks the other two cases of an empty directory: lost data, and a new server.
/// </summary>
internal sealed class AutoStart
{
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Machine[] _founders;
    private readonly bool _waitsForAll;

    public AutoStart(SimWorld world, SimCluster cluster, bool waitsForAll)
    {
        _waitsForAll = waitsForAll;
        _world = world;
        _cluster = cluster;
        _founders = [.. cluster.Machines];
        foreach (var founder in _founders)
            founder.Configure = options => WithPlan(cluster.Current.Observe(options), founder, _founders);
    }

    /// <summary>Call this after the faults. It leaves the cluster as it was.</summary>
    public void CheckEmptyDirectories()
    {
        _world.Await("the notes that all servers have run", () => Array.TrueForAll(_founders, IsKnown));
        RequireNewcomerWaits();
        // With fewer servers, the others have no leader who could answer.
        if (_founders.Length >= 3)
            RequireLossIsRefused(_founders[_world.Choose.Choose("lost directory", _founders.Length)]);
        if (_waitsForAll)
            new ClassGrowth(_world, _cluster, WithPlan).Run();
    }

    private StoreNodeOptions WithPlan(StoreNodeOptions options, Machine self, IEnumerable<Machine> members)
    {
        var plan = MemberPlan.OfClass(self.Member.Id, members.Select(member => member.Member));
        return options with { Plan = plan with { WaitsForAll = _waitsForAll } };
    }

    private static bool IsKnown(Machine node) => node.Server?.Replica.Raft is { } raft
        && MemberProfile.Of(raft.ConfigurationAt(raft.CommitIndex).Find(raft.Id)) is { HasRun: true };

    /// <summary>The new server's options may name the id of a founder, which it must not use.</summary>
    private void RequireNewcomerWaits()
    {
        var newcomer = _cluster.NewMachine("newcomer", _founders[^1].Id + _world.Choose.Choose("new id", 2));
        Machine[] members = [.. _founders.Where(founder => founder.Id != newcomer.Id), newcomer];
        // A lone server whose options name only itself has nobody to ask.
        if (members.Length == 1)
            return;
        newcomer.Configure = options => WithPlan(options, newcomer, members);
        newcomer.Serve();
        var raft = newcomer.Server!.Replica.Raft;
        Promise.Identity.Require(
            raft.IsBlank && raft.Id > _founders[^1].Member.Id,
            $"a new server with Start=Auto begins as {raft.Id} with the members {raft.Configuration}");
        newcomer.Stop();
    }

    private void RequireLossIsRefused(Machine node)
    {
        var directory = node.Directory;
        node.Stop();
        node.Directory = "empty";
        var refusal = node.TryServe();
        Promise.LostData.Require(
            refusal is MissingStorageException && !NewStorage.HasData(node.Files.Names),
            $"{node.Address} starts again without its data{(refusal is null ? "" : $", and says: {refusal.Message}")}");
        node.Directory = directory;
        node.Serve(others: _founders);
        _world.Await($"the return of {node.Address}", _cluster.IsSettled);
    }
}
