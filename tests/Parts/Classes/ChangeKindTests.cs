using System.Runtime.CompilerServices;
using RaftKv.Classes;
using RaftKv.Classes.Json;
using RaftKv.Client;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>
/// Each kind of change in the reference, with the old and the new code as the client, the leader and the follower.
/// The calls are generated from the client's methods and types.
/// </summary>
public sealed class ChangeKindTests
{
    private static readonly Dictionary<string, (Type Old, Type New)> _kinds = new()
    {
        ["add a command"] = (typeof(One<int>), typeof(MoreCommands)),
        ["add an argument"] = (typeof(Short), typeof(Long)),
        ["remove a command"] = (typeof(Short), typeof(Retired)),
        ["rename a method"] = (typeof(Short), typeof(Renamed)),
        ["make a parameter nullable"] = (typeof(Short), typeof(Optional)),
        ["make a parameter not nullable"] = (typeof(OptionalFirst), typeof(Long)),
        ["make a number nullable"] = Of<int, int?>(),
        ["widen an argument"] = Of<int, long>(),
        ["widen a field"] = Of<Order, WideOrder>(),
        ["widen an item"] = Of<Dictionary<string, (byte, int)>, Dictionary<string, (short, long)>>(),
        ["add a field"] = Of<Order, LongOrder>(),
        ["rename a field"] = Of<Order, RenamedOrder>(),
        ["remove a field"] = Of<Order, RetiredOrder>(),
        ["add an enum member"] = Of<Plan, MorePlans>(),
        ["rename an enum member"] = Of<Plan, RenamedPlan>(),
        ["remove an enum member"] = Of<List<Plan>, List<RetiredPlan>>(),
        ["delete a removed enum member"] = Of<RetiredPlan, DeletedPlan>(),
        ["add a flag"] = Of<Rights, MoreRights>(),
        ["remove a flag"] = Of<Rights, RetiredRights>(),
        ["add a derived type"] = Of<CardPayment, Payment>(),
        ["remove a derived type"] = Of<Payment, RetiredPayment>(),
        ["delete a removed derived type"] = Of<RetiredPayment, ClosedPayment>(),
    };

    private enum Plan
    {
        Free,
        Team,
    }

    [StoredAs(nameof(Plan))]
    private enum MorePlans
    {
        Free,
        Team,
        Company,
    }

    [StoredAs(nameof(Plan))]
    private enum RenamedPlan
    {
        Free,
        [StoredAs("Team")]
        Group,
    }

    [StoredAs(nameof(Plan)), Removed(nameof(Team))]
    private enum RetiredPlan
    {
        Free,
        Team,
    }

    [StoredAs(nameof(Plan)), Removed("Team")]
    private enum DeletedPlan
    {
        Free,
    }

    [Flags]
    private enum Rights
    {
        Read = 1,
        Write = 2,
    }

    [Flags, StoredAs(nameof(Rights))]
    private enum MoreRights
    {
        Read = 1,
        Write = 2,
        Share = 4,
    }

    [Flags, StoredAs(nameof(Rights)), Removed(nameof(Write))]
    private enum RetiredRights
    {
        Read = 1,
        Write = 2,
    }

    public static TheoryData<string> Kinds => [.. _kinds.Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_follower_runs_each_call_that_its_leader_accepts(string kind)
    {
        var old = ReplicatedClass.ForServer(_kinds[kind].Old);
        var newer = ReplicatedClass.ForServer(_kinds[kind].New);
        foreach (var client in (ReplicatedClass[])[old, newer])
        {
            await CallAllAsync(client, old.Create(), newer.Create(old.Newest));
            await CallAllAsync(client, newer.Create(old.Newest), old.Create());
            var upgraded = newer.Create(old.Newest).Upgrade(newer.Newest, convertsTimers: true);
            await CallAllAsync(client, upgraded, newer.Create());
        }
    }

    [Theory]
    [InlineData(typeof(One<Plan>), typeof(Two<DeletedPlan>), "need DeletedPlan.Team. Keep it beside [Removed]")]
    [InlineData(typeof(One<Payment>), typeof(Two<ClosedPayment>), "need ClosedPayment.Cheque. Keep it")]
    [InlineData(typeof(One<long>), typeof(Two<int>), "may have any Int64 in this.Put(1)")]
    [InlineData(typeof(One<int>), typeof(One<uint>), "may have any Int32 in this.Put(1)")]
    [InlineData(typeof(One<WideOrder[]>), typeof(Two<Order[]>), "may have any Int64 in Order.Count")]
    [InlineData(typeof(One<List<Guid?>>), typeof(Two<List<Guid>>), "may have null in this.Put(1)[0]")]
    public void Code_that_cannot_read_a_call_of_the_version_does_not_start(Type old, Type newer, string reason)
    {
        var version = ReplicatedClass.ForServer(old).Newest;
        var refusal = Assert.Throws<IOException>(() => ReplicatedClass.ForServer(newer).Create(version));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("remove an enum member", "[\"Team\"]")]
    [InlineData("remove a flag", "\"Read, Write\"")]
    [InlineData("remove a flag", "3")]
    [InlineData("remove a derived type", "{\"$type\":\"Cheque\"}")]
    public void A_removed_case_is_accepted_until_its_version_begins_and_blocks_that(string kind, string argument)
    {
        var old = ReplicatedClass.ForServer(_kinds[kind].Old);
        var newer = ReplicatedClass.ForServer(_kinds[kind].New);
        var bytes = System.Text.Encoding.UTF8.GetBytes(argument);
        var call = new KvRequest(KvOperation.Call, "Put", (byte[])[(byte)bytes.Length, .. bytes]);
        Assert.Null(newer.WhyUnknown(call, old.Newest));
        Assert.NotNull(newer.WhyUnknown(call, newer.Newest));
        var instance = newer.Create(old.Newest);
        Assert.Null(instance.FindObstacle(newer.Newest));
        instance.Run(call);
        Assert.StartsWith("the field _values holds", instance.FindObstacle(newer.Newest), StringComparison.Ordinal);
    }

    private static (Type, Type) Of<TOld, TNew>() => (typeof(One<TOld>), typeof(Two<TNew>));

    private static async Task CallAllAsync(ReplicatedClass client, ClassInstance leader, ClassInstance follower)
    {
        var version = leader.Rules.Version;
        var applied = 0;
        var sender = new CallSender(client, (request, _) => new(Execute(request)));
        foreach (var method in client.Methods)
        {
            foreach (var arguments in Combinations([.. method.Parameters.Select(one => one.ParameterType)]))
            {
                var before = applied;
                var failure = await Record.ExceptionAsync(
                    async () => method.ValueOf(await sender.SendAsync(method, arguments, default), client.Rules));
                if (failure is not null)
                    Assert.True(failure is KvRejectedException && applied == before, $"{failure}");
            }
        }

        Assert.NotEqual(0, applied);
        Assert.Equal(leader.Save(), follower.Save());
        leader.Class.Load(leader.Save(), version);

        KvResult Execute(KvRequest request)
        {
            if (request.Key == HostedVersion.Question.Key)
                return new KvResult(KvStatus.Ok, version.Encode());
            if (leader.Class.WhyUnknown(request, version) is { } problem)
                throw new KvRejectedException(problem);
            applied++;
            var result = leader.Run(request).Result;
            Assert.Equal(KvResultCodec.Digest(result), KvResultCodec.Digest(follower.Run(request).Result));
            return result;
        }
    }

    private static IEnumerable<object?[]> Combinations(Type[] types) => types is [var first, .. var rest]
        ? ValuesOf(first).SelectMany(_ => Combinations(rest), (value, others) => (object?[])[value, .. others])
        : [[]];

    private static IEnumerable<object?> ValuesOf(Type type)
    {
        object?[] missing = !type.IsValueType || Nullable.GetUnderlyingType(type) is not null ? [null] : [];
        var values = Shape.Of(type) switch
        {
            EnumShape shape when type.IsDefined(typeof(FlagsAttribute), inherit: false) =>
                Enumerable.Range(0, 1 << shape.Members.Count).Select(bits => Enum.ToObject(type, bits)),
            EnumShape => Enum.GetValues(type).Cast<object?>(),
            LeafShape when type == typeof(string) => ["a"],
            LeafShape leaf => [Constant(leaf.Type, "MinValue"), Constant(leaf.Type, "MaxValue"), Small(leaf.Type)],
            CollectionShape shape => Combinations(shape.ItemTypes).Where(item => item[0] is not null)
                .Select(item => shape.With([item])),
            var shape => (type.IsAbstract ? ((ObjectShape)shape).Subtypes : [type]).SelectMany(ObjectsOf),
        };
        return values.Concat(missing);

        static object? Constant(Type type, string name) => type.GetField(name)!.GetValue(null);

        static object? Small(Type type) => Convert.ChangeType(1, type, null);
    }

    private static IEnumerable<object?> ObjectsOf(Type type)
    {
        var fields = ((ObjectShape)Shape.Of(type)).Fields;
        foreach (var values in Combinations([.. fields.Select(field => field.Type)]))
        {
            var value = RuntimeHelpers.GetUninitializedObject(type);
            foreach (var (field, part) in fields.Zip(values))
                field.Info.SetValue(value, part);
            yield return value;
        }
    }

    [ClassVersion(1)]
    private class One<T>
    {
        private readonly List<T> _values = [];

        public T Put(T value)
        {
            _values.Add(value);
            return value;
        }
    }

    [ClassVersion(2)]
    private class Two<T> : One<T>;

    private sealed class MoreCommands : Two<int>
    {
        public int Again() => Put(0);
    }

    private class Short : One<int>
    {
        public int Note(string text) => Put(1);
    }

    private sealed class OptionalFirst : One<int>
    {
        public int Note(string? text) => Put(1);
    }

    private sealed class Optional : Two<int>
    {
        public int Note(string? text) => Put(1);
    }

    private sealed class Long : Two<int>
    {
        public int Note(string text, int times = 1) => Put(times);
    }

    [ClassVersion(2), Removed(nameof(Note))]
    private sealed class Retired : Short;

    private sealed class Renamed : One<int>
    {
        [StoredAs("Note")]
        public int Remark(string text) => Put(1);
    }

    private sealed record Order(int Count, string? Note);

    [StoredAs(nameof(Order))]
    private sealed record WideOrder(long Count, string? Note);

    [StoredAs(nameof(Order))]
    private sealed record LongOrder(int Count, string? Note, int Weight = 1);

    [StoredAs(nameof(Order))]
    private sealed record RenamedOrder(int Count, [StoredAs("Note")] string? Remark);

    [StoredAs(nameof(Order)), Removed(nameof(Note))]
    private sealed record RetiredOrder(int Count, string? Note);

    private abstract record Payment
    {
        public sealed record Card : Payment;

        public sealed record Cheque : Payment;
    }

    [StoredAs(nameof(Payment)), Removed(nameof(Cheque))]
    private abstract record RetiredPayment
    {
        public sealed record Card : RetiredPayment;

        public sealed record Cheque : RetiredPayment;
    }

    [StoredAs(nameof(Payment)), Removed("Cheque")]
    private abstract record ClosedPayment
    {
        public sealed record Card : ClosedPayment;
    }

    [StoredAs(nameof(Payment))]
    private abstract record CardPayment
    {
        public sealed record Card : CardPayment;
    }
}
