using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.Immutable;
using System.Collections.ObjectModel;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Text;
using RaftKv.Classes;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Classes;

/// <summary>The types of C# 15 and .NET 11 work as arguments, as fields and as results.</summary>
public sealed class ModernTypeTests
{
    [Fact]
    public void Every_number_of_the_runtime_comes_back()
    {
        var numbers = typeof(int).Assembly.GetExportedTypes().Concat(typeof(BigInteger).Assembly.GetExportedTypes())
            .Where(type => !type.IsInterface
                && type.GetInterfaces().Any(one => one.Name == typeof(INumberBase<>).Name));
        Type[] ofMachine = [typeof(nint), typeof(nuint), typeof(NFloat)];
        foreach (var type in numbers.Except([typeof(char), .. ofMachine]))
        {
            var check = typeof(ModernTypeTests).GetMethod(
                nameof(RequireNumber), BindingFlags.Static | BindingFlags.NonPublic)!;
            check.MakeGenericMethod(type.IsGenericType ? type.MakeGenericType(typeof(float)) : type).Invoke(null, null);
        }

        Assert.Equal("1.10", Through(Decimal128.Parse("1.10", null)).ToString(null, null));
        Assert.True(Half.IsNegative(Through(Half.NegativeZero)));
        Assert.True(Decimal32.IsNaN(Through(Decimal32.NaN)));
        Assert.Equal(
            new Complex(double.NegativeInfinity, -1e-300), Through(new Complex(double.NegativeInfinity, -1e-300)));
        Assert.Null(Through<BFloat16?>(null));
        Assert.Equal(BigInteger.Pow(-7, 99), Through(BigInteger.Pow(-7, 99)));
    }

    [Fact]
    public void A_union_keeps_its_case()
    {
        Assert.True(Through<Payment>(new NoFunds(2)) is NoFunds { Missing: 2 });
        Assert.True(Through<Payment>("later") is "later");
        Assert.True(Through<Payment>(7) is 7);
        Assert.Null(Through(default(Payment)).Value);
        Assert.Null(Through<Payment?>(null));
        Assert.True(Through<Outcome<List<Payment>>>(new List<Payment> { 7 }) is List<Payment> and [7]);
        Assert.True(Through<Outcome<Card>>(new Debit(3)) is Debit { Limit: 3 });
        Assert.Equal(1, Through(new Dictionary<Payment, int> { [new NoFunds(2)] = 1 })[new NoFunds(2)]);
    }

    [Fact]
    public void A_case_may_be_an_array_a_nullable_number_or_a_base_type()
    {
        Assert.True(Through<Mixed>((int[])[1, 2]) is int[] and [1, 2]);
        Assert.True(Through<Mixed>((string[])["a"]) is string[] and ["a"]);
        Assert.True(Through<Mixed>((long?)5) is 5L);
        Assert.True(Through<Outcome<Voucher>>(new Gift(3)) is Gift { Worth: 3 });
    }

    [Fact]
    public void An_immutable_array_that_was_never_set_differs_from_an_empty_one()
    {
        var code = ReplicatedClass.ForServer(typeof(Cell<ImmutableArray<int>>));
        var (unset, empty) = (code.Create(), code.Create());
        empty.Run(code.Find(nameof(Cell<>.Set))!.Encode([ImmutableArray<int>.Empty], code.CallerRules));

        Assert.Equal(unset.Survey().Fields, code.Load(unset.Save()).Survey().Fields);
        Assert.NotEqual(unset.Survey().Fields, empty.Survey().Fields);
    }

    [Fact]
    public void Two_cases_with_one_stored_name_are_refused() => Assert.Contains(
        "two cases with the name NoFunds",
        Assert.Throws<NotSupportedException>(() => ReplicatedClass.ForServer(typeof(Cell<Outcome<Overdrawn>>))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void A_state_with_a_deleted_case_is_not_loaded_as_another_one()
    {
        var wider = ReplicatedClass.ForServer(typeof(Cell<WiderPayment>));
        var instance = wider.Create();
        instance.Run(wider.Find(nameof(Cell<>.Set))!.Encode([new WiderPayment(true)], wider.CallerRules));

        var refusal = Record.Exception(() => ReplicatedClass.ForServer(typeof(Cell<Payment>)).Load(instance.Save()));

        Assert.Contains("case Boolean", refusal?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sorted_collection_behind_an_interface_keeps_its_items()
    {
        Assert.Equal([1, 2], Through<IReadOnlySet<int>>(ImmutableSortedSet.Create(2, 1)).Order());
        Assert.False(Through<IReadOnlySet<string>>(FrozenSet.Create(StringComparer.Ordinal, "a")).Contains("A"));
    }

    [Fact]
    public void The_numbers_of_an_enum_do_not_change_the_order_of_its_keys()
    {
        Assert.Equal(Saved(Plan.Free, Plan.Team), Saved(ReversedPlan.Free, ReversedPlan.Team));

        static byte[] Saved<T>(params T[] keys)
            where T : notnull
        {
            var code = ReplicatedClass.ForServer(typeof(Cell<Dictionary<T, int>>));
            var instance = code.Create();
            instance.Run(code.Find(nameof(Cell<>.Set))!.Encode([keys.ToDictionary(key => key, _ => 1)], code.Rules));
            return instance.Save();
        }
    }

    [Fact]
    public void A_value_with_a_cycle_comes_back()
    {
        var ring = new Ring();
        ring.Next = ring;

        var copy = Through(ring);

        Assert.Same(copy, copy.Next);
    }

    [Fact]
    public void A_case_of_a_union_comes_with_a_version_like_a_derived_type()
    {
        var old = new ReplicatedClass(typeof(Cell<Payment>));
        Assert.Contains(
            "Boolean is new, so raise the version",
            Assert.Throws<IOException>(
                () => new ReplicatedClass(typeof(Cell<WiderPayment>)).Create(old.Newest)).Message,
            StringComparison.Ordinal);

        var next = new ReplicatedClass(typeof(NextCell));
        var set = next.Find(nameof(NextCell.Set))!;
        Assert.Null(next.WhyUnknown(set.Encode([new WiderPayment(7)], next.Rules), old.Newest));
        Assert.Contains(
            "has no case Boolean in version 1",
            next.WhyUnknown(set.Encode([new WiderPayment(true)], next.Rules), old.Newest), StringComparison.Ordinal);
    }

    [Fact]
    public void A_closed_hierarchy_and_a_slice_of_bytes_come_back()
    {
        Assert.Equal(new Debit(3), Through<Card>(new Debit(3)));
        Assert.Equal([2, 3], Through<ReadOnlyMemory<byte>>(new byte[] { 1, 2, 3 }.AsMemory(1)).ToArray());
        Assert.True(Through<ReadOnlyMemory<byte>>(default).IsEmpty);
        Assert.Null(Through<ReadOnlyMemory<byte>?>(null));
    }

    [Fact]
    public void No_collection_loses_its_comparer()
    {
        var set = new HashSet<string>(["a"], StringComparer.OrdinalIgnoreCase);
        var table = set.ToDictionary(key => key, _ => 1, set.Comparer);
        Assert.Same(set.Comparer, Through(set.ToFrozenSet(set.Comparer)).Comparer);
        Assert.Same(EqualityComparer<string>.Default, Through(set.ToFrozenSet(null)).Comparer);
        Assert.Equal(1, Through(table.ToFrozenDictionary(set.Comparer))["A"]);
        Assert.True(Through<IReadOnlySet<string>>(set.ToFrozenSet(set.Comparer)).Contains("A"));
        Assert.True(Through<IReadOnlySet<string>>(new ReadOnlySet<string>(set)).Contains("A"));
        Assert.Equal(1, Through<IReadOnlyDictionary<string, int>>(table.AsReadOnly())["A"]);
        Assert.Equal(
            1, Through<IDictionary<string, int>>(new ConcurrentDictionary<string, int>(table, set.Comparer))["A"]);

        var byCulture = set.ToFrozenSet(StringComparer.InvariantCulture);
        Assert.Throws<NotSupportedException>(() => Through(byCulture));
        Assert.Throws<NotSupportedException>(() => Through<IReadOnlySet<string>>(byCulture));
    }

    [Fact]
    public void A_frozen_result_keeps_its_comparer_and_the_hash_of_release_0_13_0()
    {
        var code = new ReplicatedClass(typeof(Freezer));
        var method = code.Find(nameof(Freezer.Names))!;

        var outcome = code.Create().Run(method.Encode([true], code.Rules));
        var unknown = code.Create().Run(method.Encode([false], code.Rules));

        Assert.True(((IReadOnlySet<string>)method.ValueOf(outcome.Result, code.Rules)!).Contains("A"));
        var logged = new KvResult(KvStatus.Ok, Encoding.UTF8.GetBytes("""["a"]""")) { Succeeded = true };
        Assert.Equal(KvResultCodec.Digest(logged), outcome.Hash().Bytes);
        Assert.Equal(outcome.Hash(), unknown.Hash());
        Assert.Equal(["a"], (IReadOnlySet<string>)method.ValueOf(unknown.Result, code.Rules)!);
    }

    /// <summary>Passes a value as an argument, through a snapshot and a comparison, and back as a result.</summary>
    private static T Through<T>(T value)
    {
        var code = ReplicatedClass.ForServer(typeof(Cell<T>));
        var instance = code.Create();
        var call = code.Find(nameof(Cell<>.Set))!.Encode([value], code.CallerRules);
        Assert.Null(code.WhyUnknown(call, code.Newest));
        Assert.True(instance.Run(call).Result.Succeeded);
        var loaded = code.Load(instance.Save());
        Assert.Equal(instance.Survey().Fields, loaded.Survey().Fields);
        var get = code.Find(nameof(Cell<>.Get))!;
        return (T)get.ValueOf(loaded.Run(get.Encode([], code.Rules)).Result, code.Rules)!;
    }

    private static void RequireNumber<T>()
        where T : INumberBase<T> => Assert.All(
            (double[])[0, 1, -2.5, 0.1, 1e30, 1e-30],
            number => Assert.Equal(T.CreateSaturating(number), Through(T.CreateSaturating(number))));

    private enum Plan
    {
        Free,
        Team,
    }

    private enum ReversedPlan
    {
        Team,
        Free,
    }

    private union Payment(NoFunds, string, int);

    [StoredAs(nameof(Payment))]
    private union WiderPayment(NoFunds, string, int, bool);

    private union Outcome<T>(T, NoFunds);

    private union Mixed(int[], string[], long?);

    private sealed record NoFunds(decimal Missing);

    [StoredAs(nameof(NoFunds))]
    private sealed record Overdrawn;

    private closed record Voucher;

    private sealed record Gift(int Worth) : Voucher;

    private sealed class Ring
    {
        public Ring? Next { get; set; }
    }

    private closed record Card;

    private sealed record Debit(int Limit) : Card;

    [ClassVersion(1)]
    private class Cell<T>
    {
        private T? _value;

        public void Set(T? value) => _value = value;

        public T? Get() => _value;
    }

    [ClassVersion(2)]
    private sealed class NextCell : Cell<WiderPayment>;

    [ClassVersion(1)]
    private sealed class Freezer
    {
        private readonly string[] _names = ["a"];

        [SuppressMessage("Performance", "CA1859", Justification = "The test needs the set behind an interface.")]
        public IReadOnlySet<string> Names(bool isKnown) =>
            _names.ToFrozenSet(isKnown ? StringComparer.OrdinalIgnoreCase : StringComparer.InvariantCulture);
    }
}
