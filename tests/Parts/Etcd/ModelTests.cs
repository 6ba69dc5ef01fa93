using System.Reflection;
using Google.Protobuf;
using NetArchTest.Rules;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.Oracle;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.Parts.Etcd;

/// <summary>The model's rules that checks rely on. ComparisonTests compares its answers with etcd's.</summary>
public sealed class ModelTests
{
    private static readonly EtcdModel _model = new();

    [Fact]
    public void The_model_uses_nothing_of_RaftKv_but_the_messages_of_etcd()
    {
        string[] allowed = ["RaftKv.Sim.Oracle", "RaftKv.Etcd.Protocol"];
        var assembly = typeof(EtcdModel).Assembly;
        var others = assembly.GetReferencedAssemblies().Select(Assembly.Load).Append(assembly)
            .SelectMany(each => each.GetTypes())
            .Where(type => type is { IsNested: false, Namespace: ['R', 'a', 'f', 't', ..] })
            .Where(type => !allowed.Contains(type.Namespace)).Select(type => type.FullName!).ToArray();
        var model = Types.InAssembly(assembly).That().ResideInNamespace(allowed[0]);

        Assert.Empty(model.ShouldNot().HaveDependencyOnAny(others).GetResult().FailingTypeNames ?? []);

        // A constant leaves no trace in the assembly, and a file could hide in another namespace.
        var files = Repository.Sources
            .Where(file => file.StartsWith("src/RaftKv.Sim/Oracle/", StringComparison.Ordinal));
        Assert.NotEmpty(files);
        Assert.All(files.Select(Repository.Read), text =>
        {
            Assert.Contains("namespace RaftKv.Sim.Oracle;", text, StringComparison.Ordinal);
            Assert.DoesNotMatch(@"\bRaftKv\.(?!Sim\.Oracle|Etcd\.Protocol)\w", text);
        });
    }

    [Fact]
    public void States_differ_by_their_writes_and_not_by_the_order_of_leases()
    {
        IMessage[] calls =
        [
            Put("a", "1"), Put("a", "2"), Put("b", "1"), new DeleteRangeRequest { Key = Bytes("first") },
            new CompactionRequest { Revision = 1 }, new LeaseGrantRequest { ID = 1, TTL = 5 },
            new LeaseGrantRequest { ID = 1, TTL = 6 }, new LeaseGrantRequest { ID = 2, TTL = 5 },
            new AuthRoleAddRequest { Name = "a" }, new AuthUserAddRequest { Name = "a" },
        ];
        var states = calls.Select(call => After(call)).Append(After()).ToList();

        Assert.All(states, state => Assert.Single(states, other => other == state));
        Assert.Equal(states.Count, states.Concat(calls.Select(call => After(call))).ToHashSet().Count);
        Assert.NotEqual(After(calls[0], calls[2]), After(calls[2], calls[0]));
        Assert.Equal(After(calls[0], calls[5], calls[7]), After(calls[7], calls[5], calls[0]));
        Assert.Equal(After(), After(calls[5], new LeaseRevokeRequest { ID = 1 }));
    }

    [Fact]
    public void A_step_leaves_the_earlier_state_as_it_was()
    {
        var before = After(Put("a", "1"));
        var all = new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) };
        var seen = $"{_model.Step(before, null, all).Answer}";

        foreach (var call in (IMessage[])[Put("a", "2"), new RangeRequest(all) { KeysOnly = true }])
            _model.Step(before, null, call);

        Assert.Equal(seen, $"{_model.Step(before, null, all).Answer}");
    }

    [Fact]
    public void A_lock_waits_until_the_lease_of_its_holder_has_expired()
    {
        var second = new LockRequest { Name = Bytes("l"), Lease = 2 };
        var waiting = _model.Step(
            After(
                new LeaseGrantRequest { ID = 1 }, new LeaseGrantRequest { ID = 2 },
                new LockRequest { Name = Bytes("l"), Lease = 1 }),
            null, second);
        var expired = waiting.State with { Keys = waiting.State.Keys.Revoke(1) };

        Assert.Equal(Answer.Waits, waiting.Answer);
        Assert.Equal(Answer.Of(new LockResponse { Key = Bytes("l/2") }, 5), _model.Step(expired, null, second).Answer);
        Assert.Equal(Bytes("l/1"), Assert.Single(expired.Keys.EventsAt(5)).PrevKv.Key);
    }

    private static PutRequest Put(string key, string value) => new() { Key = Bytes(key), Value = Bytes(value) };

    private static EtcdState After(params IMessage[] calls) => calls.Prepend(Put("first", ""))
        .Aggregate(EtcdState.Empty, (state, call) => _model.Step(state, null, call).State);
}
