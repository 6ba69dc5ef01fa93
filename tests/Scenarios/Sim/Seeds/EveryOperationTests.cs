using System.Reflection;
using Mono.Cecil;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Sharding;
using RaftKv.Sim;
using RaftKv.Sim.Clients;
using RaftKv.Sim.Minimizing;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Scenarios.Sim.Seeds;

/// <summary>The sweep uses everything that a client can use, and makes every size small.</summary>
public sealed class EveryOperationTests
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    private static readonly Dictionary<string, string> _elsewhere = new()
    {
        ["Clerk.InNode"] = "the services of the etcd API create this Clerk",
        ["ClerkOptions.set_Tls"] = "only the sockets of a real machine read it",
        ["KvRequest.set_Operation"] = "the factory methods set it",
        ["KvRequest.set_Key"] = "the factory methods set it",
        ["KvRequest.set_Expected"] = "the factory methods set it",
        ["KvRequest.set_Range"] = "the factory methods set it",
        ["KvRequest.set_Transaction"] = "the factory methods set it",
        ["KvRequest.set_Revision"] = "the factory methods set it",
        ["KvRequest.set_Time"] = "the factory methods set it",
        ["KvCompare.set_Expected"] = "the factory methods set it",
        ["KvCompare.set_Target"] = "the factory methods set it",
        ["KvCompare.set_Number"] = "the factory methods set it",
    };

    [Fact]
    public void The_workload_calls_every_method_and_sets_every_option()
    {
        using var product = ModuleDefinition.ReadModule(typeof(Clerk).Assembly.Location);
        using var simulator = ModuleDefinition.ReadModule(typeof(Simulation).Assembly.Location);
        var used = (
            from type in simulator.GetTypes()
            where type.FullName.StartsWith(typeof(ClerkWorkload).Namespace!, StringComparison.Ordinal)
            from method in type.Methods
            where method.HasBody
            from instruction in method.Body.Instructions
            select (instruction.Operand as MethodReference)?.GetElementMethod().FullName).ToHashSet();

        string[] unused =
        [
            .. from member in Operations().Concat(Options())
               let method = (MethodDefinition)product.LookupToken(member.MetadataToken)
               // A reference from another assembly has a number in place of a type parameter's name.
               where !used.Contains(method.FullName.Replace("TBytes", "!!0", StringComparison.Ordinal))
               select $"{member.DeclaringType!.Name}.{member.Name}",
        ];

        Assert.Equal(_elsewhere.Keys.Order(StringComparer.Ordinal), unused.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_few_seeds_draw_each_kind_of_request_and_compare_in_each_kind_of_store()
    {
        var calls = string.Join('\n', Enumerable.Range(1, 6)
            .Select(seed => Simulation.Run(Dense((ulong)seed), TextWriter.Null))
            .SelectMany(result => result.Verdict == SeedVerdict.Passed
                ? result.Trace : throw new InvalidOperationException(result.Violation))
            .Where(line => line.Kind == TraceKind.Client && line.Text.StartsWith("done", StringComparison.Ordinal))
            .Select(line => line.Text));

        string[] words =
        [
            " get ", " put ", " append ", " delete range ", " swap ", " scan ", " compact ", " grant ", " renew ",
            " revoke ", " read leases", " watch ", "keeping its value", "keeping its lease", "returning the previous",
            "count only", "at revision", " lock ", "c91.", "move shard", "the tally",
            .. Enum.GetNames<KvTarget>().Select(target => $"{target} of "),
            .. Enum.GetNames<KvRelation>().Select(relation => $" {relation} "),
        ];
        Assert.All(words, word => Assert.Contains(word, calls, StringComparison.Ordinal));
    }

    [Fact]
    public void The_minimizer_removes_operations_on_shards_one_by_one()
    {
        var minimizer = Minimizer.Of(
            Dense(seed: 3) with { Until = " move shard " }, result => result.Violation is not null)!;
        Assert.True(minimizer.Smallest.Plan!.Count > 1);

        minimizer.Run();

        Assert.Equal(Concern.Workload, Assert.Single(minimizer.Smallest.Plan!).Incident.Concern);
    }

    [Fact]
    public void Some_seeds_change_each_size_and_some_have_thousands_of_keys()
    {
        var drawn = Enumerable.Range(1, 1000).Select(seed => Schedule.Of((ulong)seed).Configuration).ToArray();

        Assert.All(typeof(Sizes).GetProperties(BindingFlags.Public | BindingFlags.Instance), size => Assert.Contains(
            drawn, each => !Equals(size.GetValue(each.Sizes), size.GetValue(Sizes.Default))));
        Assert.Contains(drawn, each => each.Operations?.Keys > 2_000);
    }

    /// <summary>All families of operations without faults, on shards, a side group or a tally.</summary>
    private static Schedule Dense(ulong seed) => Clusters.ScheduleOf(
        seed, choose => Clusters.Draw(SeedKind.Operations, choose), drawn => drawn with
        {
            Nodes = 3,
            Shards = seed % 3 == 0 ? 2 : 0,
            SideGroups = seed % 3 == 1 ? 1 : 0,
            Faults = new() { Duration = drawn.ElectionTimeout * 40, TimeScale = drawn.ElectionTimeout },
            ClusterFaults = new(),
            Operations = new()
            {
                Keys = 13,
                Interval = drawn.ElectionTimeout / 4,
                Past = 4,
                Watches = 2,
                Leases = 8,
                Locks = 1,
                Administration = 1,
                HasTally = seed % 3 == 2,
            },
        });

    private static IEnumerable<MethodInfo> Operations() =>
    [
        .. new[] { typeof(Clerk), typeof(ShardAdministrator), typeof(ServiceClient) }
            .SelectMany(type => type.GetMethods(Declared)).Where(method => !method.IsSpecialName)
            // A using statement calls these through their interface.
            .Where(method => method.Name is not ("Dispose" or "DisposeAsync")),
        .. typeof(ClerkLock).GetMethods(Declared),
        .. typeof(Clerk).Assembly.GetExportedTypes().SelectMany(type => type.GetMethods(Declared))
            .Where(method => method.IsStatic && method.GetParameters() is [{ } first, ..]
                && first.ParameterType == typeof(Clerk)),
        .. new[] { typeof(KvRequest), typeof(KvScan), typeof(KvCompare) }.SelectMany(
            type => type.GetMethods(Declared).Where(method => method.IsStatic && method.ReturnType == type)),
    ];

    private static IEnumerable<MethodInfo> Options() =>
        new[] { typeof(ClerkOptions), typeof(ReadOptions), typeof(KvRequest), typeof(KvScan), typeof(KvCompare) }
            .SelectMany(type => type.GetProperties(Declared)).Select(option => option.GetSetMethod())
            .OfType<MethodInfo>();
}
