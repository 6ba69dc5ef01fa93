using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Diagnostics.Metrics;
using RaftKv.Classes;
using RaftKv.Sim;
using RaftKv.Sim.Checks;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>What <see cref="ClassTest{T}"/> also finds in a class with a version.</summary>
public sealed class VersionedProofTests
{
    private interface IClock
    {
        DateTime Now { get; }
    }

    [Fact]
    public void A_missing_property_is_drawn()
    {
        Finds(TestOf<Trims>(), "the awkward call Add({\"Name\":null})", nameof(NullReferenceException));
        TestOf<Trims>().WithoutAwkwardArguments().Run(lastSeed: 1);
        TestOf<Trims>().MayThrow<NullReferenceException>().Run(lastSeed: 2);
    }

    [Fact]
    public void The_culture_is_named() => Finds(TestOf<Formats>(), ClassMistakes.Culture);

    [Fact]
    public void A_clock_behind_an_interface_is_named_and_can_be_excused()
    {
        Finds(TestOf<ReadsYear>(), ClassMistakes.Clock, "DateTime.UtcNow");
        TestOf<ReadsYear>().Excuse("SystemClock.Now").Run(lastSeed: 1);
    }

    [Fact]
    public void The_environment_is_found_in_another_assembly() =>
        Finds(TestOf<ReadsLimit>(), ClassMistakes.Surroundings);

    [Fact]
    public void The_stopwatch_of_a_metric_is_no_mistake() => TestOf<Timed>().Run(lastSeed: 1);

    [Fact]
    public void A_dictionary_is_not_blamed_without_evidence() =>
        Finds(TestOf<Stamps>().Excuse(nameof(SystemClock)), ClassMistakes.Unexplained);

    [Fact]
    public void A_draw_can_use_an_earlier_result()
    {
        TestOf<Subject>().Call((it, draw) => it.Redeem(draw.Earlier<string>(nameof(Subject.Add)))).Run(lastSeed: 1);
        Finds(TestOf<Subject>().Call((it, draw) => it.Redeem($"{draw.Earlier<Guid>()}")), "Redeem was never called");
    }

    [Fact]
    public void A_recording_accepts_a_fix_only_with_a_version()
    {
        var recording = TestOf<Subject>().Record();
        TestOf<Subject>().Replay('\uFEFF' + recording.ReplaceLineEndings("\r\n"));
        TestOf<FixedLater>().Replay(recording);
        var result = Assert.Throws<ClassTestException>(() => TestOf<Trims>().Replay(recording));
        Assert.Contains("has another result", result.Message, StringComparison.Ordinal);
        var state = Assert.Throws<ClassTestException>(() => TestOf<FixedAtOnce>().Replay(recording));
        Assert.Contains("the field Sum", state.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => TestOf<Subject>().Replay(recording[..200]));
    }

    [Fact]
    public void A_recording_needs_an_accepted_call_of_each_command() =>
        Assert.Throws<ClassTestException>(() => TestOf<Subject>().Call((it, _) => it.Redeem("")).Record());

    private static ClassTest<T> TestOf<T>()
        where T : Subject, new() =>
        new ClassTest<T>().Call((it, draw) => it.Add(new Person($"p{draw.Choose("name", 5)}")))
            .Excuse($"{typeof(T).Name}.Redeem");

    private static void Finds<T>(ClassTest<T> test, params string[] texts)
        where T : class, new()
    {
        var failure = Assert.Throws<ClassTestException>(() => test.Run(lastSeed: 3));
        Assert.All(texts, text => Assert.Contains(text, failure.Message, StringComparison.Ordinal));
    }

    private sealed record Person(string Name);

    [ClassVersion(1)]
    private class Subject
    {
        private int _tokens;

        protected int Sum { get; set; }

        public virtual string Add(Person person) => $"token {++_tokens}";

        public int Redeem(string token) =>
            token.StartsWith("token", StringComparison.Ordinal) ? ++Sum : throw new CommandRefusedException("no token");
    }

    [ClassVersion(2)]
    private sealed class FixedLater : Subject
    {
        private int _calls;

        public override string Add(Person person) => Replicated.Version >= 2 ? $"{++_calls}" : base.Add(person);
    }

    [ClassVersion(2)]
    private sealed class FixedAtOnce : Subject
    {
        public override string Add(Person person)
        {
            Sum++;
            return base.Add(person);
        }
    }

    private sealed class Trims : Subject
    {
        public override string Add(Person person) => person.Name.Trim();
    }

    private sealed class Formats : Subject
    {
        public override string Add(Person person) => $"{1.5}";
    }

    private sealed class SystemClock : IClock
    {
        public DateTime Now => DateTime.UtcNow;
    }

    private class ReadsYear : Subject
    {
        [SuppressMessage("Performance", "CA1859", Justification = "The test needs a call through an interface.")]
        protected IClock Clock { get; } = new SystemClock();

        public override string Add(Person person) => $"{Clock.Now.Year > 2000}";
    }

    private sealed class Stamps : ReadsYear
    {
        private readonly Dictionary<Person, DateTime> _seen = [];

        public override string Add(Person person) => $"{(_seen[person] = Clock.Now).Kind}";
    }

    private sealed class ReadsLimit : Subject
    {
        public override string Add(Person person) => $"{RaftKv.Hosting.Sockets.FileHandles.Limit}";
    }

    private sealed class Timed : Subject
    {
        private static readonly Histogram<double> _seconds = new Meter("timed").CreateHistogram<double>("seconds");

        public override string Add(Person person)
        {
            var began = Stopwatch.GetTimestamp();
            _seconds.Record(Stopwatch.GetElapsedTime(began).TotalSeconds);
            return "";
        }
    }
}
