using System.Text.Json;
using RaftKv.Classes;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using Samples;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary><see cref="ClassTest{T}"/> finds the classic mistakes and names them.</summary>
public sealed class ProofTests
{
    private static readonly ClassTest<Bookings> _bookings = new ClassTest<Bookings>()
        .Call((b, draw) => b.Book(draw.Choose("seat", 6), "alice"))
        .Call((b, draw) => b.Cancel(draw.Choose("seat", 6)))
        .Call((b, _) => b.Tickets());

    [Fact]
    public void A_correct_class_passes() => _bookings.Run(lastSeed: 15);

    [Fact]
    public void A_cache_that_a_query_fills_is_no_mistake() => TestOf<Cached>().Run(lastSeed: 3);

    [Fact]
    public void The_clock_is_named() =>
        Finds<ReadsClock>(ClassMistakes.Clock, "after command 1, Add(", "the field _changed", "DateTime.UtcNow");

    [Fact]
    public void A_date_is_found_although_all_servers_agree_on_it() =>
        Finds<ReadsDate>(ClassMistakes.Clock, "ReadsDate.Add uses DateTime.Today");

    [Fact]
    public void A_guid_is_named() => Finds<DrawsGuid>(ClassMistakes.Chance, "the field _id", "Guid.NewGuid");

    [Fact]
    public void A_random_result_is_named() => Finds<DrawsNumber>(ClassMistakes.Chance, "the result", "Random.Shared");

    [Fact]
    public void Chance_in_the_constructor_is_named() =>
        Finds<BornRandom>(ClassMistakes.Chance, "two new instances differ in the field _id", "the constructor");

    [Fact]
    public void The_order_of_a_hash_table_is_named() => Finds<TakesFirst>(ClassMistakes.HashOrder, "order of _items");

    [Fact]
    public void A_hash_code_of_the_process_is_named() =>
        Finds<HashesText>("a class does not depend on a hash code", "String.GetHashCode");

    [Fact]
    public void A_static_field_is_named() => Finds<CountsStatically>(ClassMistakes.StaticField, "._next");

    [Fact]
    public void A_static_collection_is_named() => Finds<SharesSet>(ClassMistakes.StaticField, "SharesSet._seen");

    [Fact]
    public void A_field_that_is_left_out_is_named() => Finds<LeavesOut>(ClassMistakes.ForgottenField, "._next");

    [Fact]
    public void A_field_that_a_serializer_forgets_is_named() =>
        Finds<PublicOnly>(ClassMistakes.ForgottenField, "the field _sum");

    [Theory]
    [InlineData(typeof(PublicOnly), "_sum")]
    [InlineData(typeof(OnlyCaches), "_last")]
    public void Equal_snapshots_hide_no_field_that_they_lack(Type type, string field)
    {
        var code = ReplicatedClass.ForServer(type);
        var instance = code.Create(code.Newest);
        var before = new InstanceState(instance);
        ((Subject)instance.Value).Add(1);

        var after = new InstanceState(instance, expected: before);

        Assert.Equal(before.Snapshot, after.Snapshot);
        Assert.Equal(field, Assert.Single(after.FieldsUnlike(before)).Name);
    }

    [Fact]
    public void A_query_that_writes_is_named() =>
        Finds<CountsReads>(ClassMistakes.WritingQuery, "the query Read() changes the field _reads");

    [Fact]
    public void A_late_refusal_is_named() => Finds<RefusesLate>("a refused command changes nothing", "the field _sum");

    [Fact]
    public void An_exception_is_named() =>
        Finds<Divides>("a method throws nothing but", "Add(0)", nameof(DivideByZeroException));

    [Fact]
    public void An_invariant_is_checked()
    {
        var test = _bookings.WithoutAwkwardArguments().Always("two seats are enough", b => b.Tickets().Length <= 2);
        var failure = Assert.Throws<ClassTestException>(() => test.Run(lastSeed: 50));
        Assert.Matches(@"two seats are enough: it does not hold after command \d+, Book", failure.Message);
    }

    [Fact]
    public void A_trace_shows_the_calls_and_the_messages_of_Raft()
    {
        using var output = new StringWriter();
        Assert.Equal(0, _bookings.RunCommandLine(["replay", "2", "--trace"], output));
        Assert.Matches("""done  c\d+\.\d+ Book\(\d, "alice"\) = \{"Guest":"alice",""", $"{output}");
        Assert.Contains("append entr", $"{output}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_test_without_calls_does_not_pass() =>
        Assert.Throws<InvalidOperationException>(() => new ClassTest<Bookings>().Run());

    [Fact]
    public void A_test_does_not_pass_if_a_method_refuses_every_call()
    {
        var failure = Assert.Throws<ClassTestException>(() => TestOf<NeedsLargeNumber>().Run(lastSeed: 1));
        Assert.Contains("NeedsLargeNumber.Add has refused every call", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_argument_that_cannot_be_sent_is_named()
    {
        var test = new ClassTest<Stamped>().Call((it, _) => it.Stamp(DateTime.UnixEpoch.ToLocalTime()));
        var failure = Assert.Throws<ClassTestException>(() => test.Run(lastSeed: 1));
        Assert.Contains("Stamped.Stamp, argument time: ", failure.Message, StringComparison.Ordinal);
    }

    private static ClassTest<T> TestOf<T>()
        where T : Subject, new() =>
        new ClassTest<T>().Call((it, draw) => it.Add(draw.Choose("number", 20))).Call((it, _) => it.Read());

    private static void Finds<T>(string property, params string[] details)
        where T : Subject, new()
    {
        var lastSeed = typeof(T) == typeof(ReadsDate) || typeof(T) == typeof(HashesText) ? 1UL : 50;
        var failure = Assert.Throws<ClassTestException>(() => TestOf<T>().Run(lastSeed: lastSeed));
        Assert.All(details.Prepend(property), text => Assert.Contains(text, failure.Message, StringComparison.Ordinal));
    }

    private class Subject
    {
        public virtual int Add(int number) => number;

        [Query]
        public virtual int Read() => 0;
    }

    private sealed class OnlyCaches : Subject
    {
        [NonSerialized]
        private int _last;

        public override int Add(int number) => _last = number;

        public override int Read() => _last;
    }

    private sealed class Cached : Subject
    {
        private readonly List<int> _items = [];

        [NonSerialized]
        private int? _sum;

        public override int Add(int number)
        {
            _items.Add(number);
            _sum = null;
            return _items.Count;
        }

        public override int Read() => _sum ??= _items.Sum();
    }

    private sealed class ReadsClock : Subject
    {
        private DateTime _changed;

        public override int Add(int number) => (_changed = Now()).Year;

        public override int Read() => _changed.Year;

        private static DateTime Now()
        {
            // Some systems have a coarse clock.
            var first = DateTime.UtcNow;
            while (DateTime.UtcNow == first)
                continue;
            return DateTime.UtcNow;
        }
    }

    private sealed class ReadsDate : Subject
    {
        public override int Add(int number) => DateTime.Today.Year > 2000 ? number : 0;
    }

    private sealed class DrawsGuid : Subject
    {
        private Guid _id;

        public override int Add(int number)
        {
            _id = Guid.NewGuid();
            return _id.Version;
        }
    }

    private sealed class DrawsNumber : Subject
    {
        public override int Add(int number) => Enumerable.Range(0, 1).Sum(_ => Random.Shared.Next(2));
    }

    private sealed class BornRandom : Subject
    {
        private readonly Guid _id = Guid.NewGuid();

        public override int Read() => _id.Version;
    }

    private sealed class TakesFirst : Subject
    {
        private readonly HashSet<int> _items = [];

        public override int Add(int number)
        {
            _items.Add(number);
            if (_items.Count > 3)
                _items.Remove(_items.First());
            return _items.Count;
        }
    }

    private sealed class HashesText : Subject
    {
        public override int Add(int number) => $"{number}".GetHashCode(StringComparison.Ordinal) % 4;
    }

    private sealed class CountsStatically : Subject
    {
        private static int _next;

        public override int Add(int number) => ++_next;
    }

    private sealed class SharesSet : Subject
    {
        private static readonly HashSet<int> _seen = [];

        public override int Add(int number) => _seen.Add(number) ? 1 : 0;
    }

    private sealed class LeavesOut : Subject
    {
        private readonly Dictionary<int, int> _tickets = [];

        [NonSerialized]
        private int _next;

        public override int Add(int number) => _tickets[number] = ++_next;
    }

    [Serializer(typeof(PlainJson))]
    private sealed class PublicOnly : Subject
    {
        private int _sum;

        public override int Add(int number) => _sum += number;
    }

    private sealed class PlainJson : ClassSerializer
    {
        public override byte[] Serialize(object? value, Type type) => JsonSerializer.SerializeToUtf8Bytes(value, type);

        public override object? Deserialize(ReadOnlyMemory<byte> bytes, Type type) =>
            JsonSerializer.Deserialize(bytes.Span, type);
    }

    private sealed class CountsReads : Subject
    {
        private int _reads;

        public override int Read() => ++_reads;
    }

    private sealed class RefusesLate : Subject
    {
        private int _sum;

        public override int Add(int number)
        {
            _sum += number;
            return _sum > 30 ? throw new CommandRefusedException("too much") : _sum;
        }
    }

    private sealed class NeedsLargeNumber : Subject
    {
        public override int Add(int number) => number < 100 ? throw new CommandRefusedException("too small") : number;
    }

    private sealed class Stamped
    {
        private DateTime _time;

        public DateTime Stamp(DateTime time) => _time = time > _time ? time : _time;
    }

    private sealed class Divides : Subject
    {
        public override int Add(int number) => 100 / number;
    }
}
