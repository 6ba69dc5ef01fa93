using System.Collections.Frozen;
using System.Collections.Immutable;
using RaftKv.Classes;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A class that would stop in production fails its <see cref="ClassTest{T}"/>, and no other does.</summary>
public sealed class ProductionStopTests
{
    [Theory]
    [InlineData(nameof(Labels.Spread), "_labels in")]
    [InlineData(nameof(Labels.First), "_labels in First")]
    [InlineData(nameof(Labels.Loop), "_labels in a loop")]
    [InlineData(nameof(Labels.Keys), "_counts in Join")]
    [InlineData(nameof(Labels.View), "_counts as its result")]
    [InlineData(nameof(Labels.Either), "_labels in ToList")]
    [InlineData(nameof(Labels.Local), "the result of ToImmutableHashSet in ToArray")]
    [InlineData(nameof(Labels.Frozen), "names in First")]
    [InlineData(nameof(Labels.Sum), null)]
    [InlineData(nameof(Labels.Sorted), null)]
    [InlineData(nameof(Labels.Beside), null)]
    [InlineData(nameof(Labels.Numbers), null)]
    [InlineData(nameof(Labels.Whole), null)]
    public void The_order_of_an_immutable_or_frozen_table_is_found_where_it_has_an_effect(string method, string? use)
    {
        var found =
            new CodeScan(typeof(Labels).GetMethod(method)!, method, new UserCode(typeof(Labels)), []).ProcessOrder;
        Assert.Equal(use is null, found is null);
        Assert.StartsWith(use ?? "", found?.Use ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void A_loop_that_only_sums_needs_one_excuse()
    {
        var test = new ClassTest<Sums>().Call((sums, draw) => sums.Add($"{draw.Choose("label", 8)}"));
        var failure = Assert.Throws<ClassTestException>(() => test.Run(lastSeed: 1));
        Assert.Contains("Sums.Add takes the items of _labels in a loop", failure.Message, StringComparison.Ordinal);
        test.Excuse("Sums.Add").Run(lastSeed: 1);
    }

    [Fact]
    public void A_refusal_at_a_constant_after_a_change_is_found()
    {
        var failure = Assert.Throws<ClassTestException>(() => new ClassTest<Bank>()
            .Call((bank, draw) => bank.Transfer(1 + draw.Choose("amount", 30))).Run(lastSeed: 20));
        Assert.Contains(ClassMistakes.LateRefusal, failure.Message, StringComparison.Ordinal);
        Assert.Matches(@"Transfer\(1000[01]\.5\) throws after it has changed the field _from", failure.Message);
    }

    [Fact]
    public void A_shared_default_is_no_mistake() => new ClassTest<VersionedSpellingTests.Old>()
        .Call((till, _) => till.Open())
        .Call((till, draw) => till.Take(draw.Choose("amount", 3)))
        .Excuse("Old.TakeSoon")
        .Run(lastSeed: 3);

    [Fact]
    public void A_result_that_depends_on_the_identity_of_a_static_field_names_it()
    {
        var failure = Assert.Throws<ClassTestException>(
            () => new ClassTest<CountsDefaults>().Call((it, _) => it.Open()).Run(lastSeed: 3));
        Assert.Contains("the static field Tariff.Basic", failure.Message, StringComparison.Ordinal);
    }

    private sealed class Labels
    {
        private readonly ImmutableHashSet<string> _labels = [];
        private readonly ImmutableHashSet<int> _numbers = [];
        private readonly ImmutableDictionary<string, int> _counts = ImmutableDictionary<string, int>.Empty;
        private readonly List<string> _list = [];

        public string[] Spread() => [.. _labels.Add("a")];

        public string First() => _labels.Where(label => label.Length > 1).First();

        public void Loop()
        {
            foreach (var label in _labels)
                _list.Add(label);
        }

        public string Keys() => string.Join(",", _counts.Keys);

        public IEnumerable<int> View() => _counts.Values;

        public List<string> Either(bool isSet) => (isSet ? _labels : (IEnumerable<string>)_list).ToList();

        public string[] Local() => _list.ToImmutableHashSet().ToArray();

        public void Frozen(FrozenSet<string> names) => _list.Add(names.First());

        public int Sum() => _counts.Values.Sum() + _labels.Count(label => label.Length > 1) + _labels.Count;

        public string[] Sorted() => [.. _labels.Select(label => label + "!").Order(StringComparer.Ordinal)];

        public string Beside() => _labels.Union(_list).Contains("a") ? _list.First() : _list.Last();

        public int Numbers() => _numbers.First();

        public ImmutableHashSet<string> Whole() => _labels;
    }

    [ClassVersion(1)]
    private sealed class Sums
    {
        private ImmutableHashSet<string> _labels = [];

        public int Add(string label)
        {
            _labels = _labels.Add(label);
            var length = 0;
            foreach (var one in _labels)
                length += one.Length;
            return length;
        }
    }

    [ClassVersion(1)]
    private sealed class Bank
    {
        private decimal _from = 1_000_000;
        private decimal _to;

        public void Transfer(decimal amount)
        {
            if (amount < 1 || amount > _from)
                throw new CommandRefusedException("no such transfer");
            _from -= amount;
            if (amount >= 10_000.5m)
                throw new CommandRefusedException("this needs a review");
            _to += amount;
        }
    }

    [ClassVersion(1)]
    private sealed class CountsDefaults
    {
        private readonly List<Tariff> _tariffs = [];

        public int Open()
        {
            _tariffs.Add(Tariff.Basic);
            return _tariffs.Count(tariff => tariff == Tariff.Basic);
        }
    }
}
