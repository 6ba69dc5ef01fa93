using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Starts the servers of a class with <c>Start=Auto</c>, so that they found their cluster by themselves while faults
/// occur. In the end, it checks the other two cases of an empty directory: a new server, and lost data. The loss comes
/// with faults of its own, because a decision without a leader takes longer than the faults of most seeds last.
/// </summary>
internal sealed class AutoStart
{
    /// <summary>Enough for several rounds of questions that get no answer.</summary>
    private static readonly TimeSpan _longestOutage = TimeSpan.FromSeconds(10);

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
            founder.Hooks.Options.Add(options => WithPlan(options, founder, _founders));
    }

    /// <summary>Call this after the faults. It leaves the cluster as it was.</summary>
    public void CheckEmptyDirectories()
    {
        _world.Await("the notes that all servers have run", () => Array.TrueForAll(_founders, IsKnown));
        RequireNewcomerWaits();
        // A lone server has nobody to ask.
        if (_founders.Length > 1)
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
        newcomer.Hooks.Options.Add(options => WithPlan(options, newcomer, members));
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
        IOException? refusal = null;
        node.Start(shards: 0, joins: false, [], reason => refusal = reason);
        Machine[] others = [.. _founders.Where(other => other != node)];
        BeginOutage(others);
        _world.RunUntil(HasDecided, _world.Choose.Between("outage", _longestOutage / 2, _longestOutage));
        Array.ForEach(others, EndOutage);
        _world.Await($"the decision of {node.Address}", HasDecided);
        Promise.LostData.Require(
            refusal is MissingStorageException && !NewStorage.HasData(node.Files.Names),
            $"{node.Address} starts again without its data{(refusal is null ? "" : $", and says: {refusal.Message}")}");
        node.Directory = directory;
        node.Serve(others: _founders);
        _world.Await($"the return of {node.Address}", _cluster.IsSettled);

        bool HasDecided() => refusal is not null || node.Node is not null;
    }

    /// <summary>Most of the servers share one fate, so that at times none of them answers.</summary>
    private void BeginOutage(Machine[] servers)
    {
        var fates = Enum.GetValues<Fate>();
        var common = _world.Choose.One(fates);
        foreach (var server in servers)
        {
            var fate = _world.Choose.Choose("own fate", 3) == 0 ? _world.Choose.One(fates) : common;
            if (fate == Fate.IsCutOff)
                _cluster.SetLinks(server.Host, isUp: false);
            if (fate is Fate.IsDown or Fate.StartsSlowly)
                server.Host.Crash(isPowerLoss: _world.Choose.Choose("power loss", 2) == 1);
            if (fate == Fate.StartsSlowly)
            {
                server.OpenDelay = _longestOutage / 10;
                server.Host.Start();
            }
        }
    }

    private void EndOutage(Machine server)
    {
        server.OpenDelay = TimeSpan.Zero;
        server.Host.StartIfDown();
        _cluster.Reconnect(server.Host);
    }

    private enum Fate
    {
        Runs,
        IsCutOff,
        IsDown,
        StartsSlowly,
    }
}
