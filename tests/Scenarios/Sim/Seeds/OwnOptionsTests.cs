using System.Reflection;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>A new option of a server needs a draw in <see cref="OwnOptions"/>, or a reason here.</summary>
public sealed class OwnOptionsTests
{
    private const string Identity = "it is no tuning: the operator's procedures change it";
    private const string ById = "it differs by id in SpaceSettings, whose checks must know every leader's value";
    private const string BySeed = "each seed draws it, and its clients and its oracle need one value";
    private const string Tight = "seeds with tight servers lower it, and give their clients the patience for that";
    private const string Flooded = "seeds with floods lower it; no other message reaches its lowest valid value";

    private static readonly Dictionary<string, string> _reasons = new()
    {
        ["ClusterId"] = Identity,
        ["Address"] = Identity,
        ["ListenAddress"] = "a simulated host has one address",
        ["NodesReturn"] = Identity,
        ["Replica.AcceptRefusedThroughEntry"] = "it is no tuning: it names an entry of one log",
        ["Replica.FirstStart"] = Identity,
        ["Replica.Raft.Id"] = Identity,
        ["KeyValue.MaxHistoryBytes"] = ById,
        ["KeyValue.KeepHistoryFor"] = ById,
        ["KeyValue.KeepRevisions"] = ById,
        ["KeyValue.CompareStatesEvery"] = ById,
        ["KeyValue.ValueMemory"] = "it differs by id, and nothing of it outlives a process",
        ["KeyValue.Limits.MaxStoreBytes"] = ById,
        ["KeyValue.Limits.MaxScanBytes"] = BySeed,
        ["KeyValue.Limits.MaxTransactionOperations"] = BySeed,
        ["KeyValue.Limits.MaxPendingPerSession"] = BySeed,
        ["Rpc.MaxConnections"] = Tight,
        ["Rpc.StallTimeout"] = Tight,
        ["Rpc.IdleTimeout"] = Tight,
        ["Rpc.MaxBodyBytes"] = Flooded,
        ["Rpc.MaxBufferedBytes"] = Flooded,
    };

    [Fact]
    public void Each_public_option_changes_at_a_restart_or_has_a_reason()
    {
        var member = new Member(new NodeId(1), "n1", MemberRole.Voter);
        var seeds = Enumerable.Range(1, 1000).Select(seed => Schedule.Of((ulong)seed).Configuration);
        var choose = new Decisions(1).Stream(Lanes.Settings);
        HashSet<string> all = [];
        HashSet<string> drawn = [];

        foreach (var seed in seeds.Where(seed => seed.VariesOptions))
        {
            var usual = ServerOptions.Of(seed, member, FirstStart.Refused, memory: null);
            var first = ValuesOf(new OwnOptions(seed, choose).Draw(usual)).ToList();
            var second = ValuesOf(new OwnOptions(seed, choose).Draw(usual));
            all.UnionWith(first.Select(option => option.Name));
            drawn.UnionWith(first.Except(second).Select(option => option.Name));
        }

        Assert.Equal(_reasons.Keys.Order(), all.Except(drawn).Order());
    }

    internal static IEnumerable<(string Name, object? Value)> ValuesOf(object options, string prefix = "") =>
        from property in options.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance)
        where property.CanWrite
        let name = prefix + property.Name
        let value = property.GetValue(options)
        let isGroup = value is KvLimits || property.PropertyType.Name.EndsWith("Options", StringComparison.Ordinal)
        from option in isGroup && value is not null ? ValuesOf(value, $"{name}.") : [(name, value)]
        select option;
}
