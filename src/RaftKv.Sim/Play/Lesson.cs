using System.Text.Json;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Play;

/// <summary>
/// A short story about Raft, from a file in <c>Lessons/</c>. Its steps wait for <see cref="Facts"/> instead of times,
/// and each text lists the facts that it claims. So a lesson stays true when the timing of the servers changes.
/// </summary>
internal sealed record Lesson
{
    private const int SeedsToTry = 100;
    private const string Resources = "RaftKv.Sim.Lessons.";

    private static readonly Step[] _prologue =
    [
        new()
        {
            WaitMs = 200,
            Until = new() { ["n1"] = ["Follower"] },
            Do = [new() { Kind = UserActionKind.TimeOut, Host = "n1" }],
        },
        new()
        {
            Until = new() { ["n1"] = ["Leader", "term 1", "all committed"] },
            Do = [new() { Kind = UserActionKind.Write, Key = "x", Value = "1" }],
        },
        new() { Until = new() { ["c1"] = ["answer: ok"] } },
        new() { WaitMs = 200, Shows = new() { ["n1"] = ["all committed"] } },
    ];

    /// <summary>All lessons, in the order of their files.</summary>
    public static IReadOnlyList<Lesson> All => field ??= [.. Files.Select(Read)];

    /// <summary>The names of all lessons. Each start of the simulator needs them, so no file is read.</summary>
    public static IEnumerable<string> Names => Files.Select(file => file.Split('-', 2)[1]);

    private static IEnumerable<string> Files => typeof(Lesson).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith(Resources, StringComparison.Ordinal))
        .Order(StringComparer.Ordinal);

    /// <summary>The name on the command line, which is also that of the file after its number.</summary>
    public required string Name { get; init; }

    public required string Title { get; init; }

    /// <summary>Where the extended version of the Raft paper has this subject.</summary>
    public required string Paper { get; init; }

    public required IReadOnlyList<Step> Steps { get; init; }

    /// <summary>Something to try at the end.</summary>
    public required string Exercise { get; init; }

    public required string Answer { get; init; }

    /// <summary>Steps that do the exercise and claim its answer. Only tests run them.</summary>
    public required IReadOnlyList<Step> Solution { get; init; }

    /// <summary>The number of the text at which the exercise begins; null: the last one.</summary>
    public int? ExerciseFrom { get; init; }

    /// <summary>Whether n1 is elected and commits <c>x = 1</c> before the first step.</summary>
    public bool HasPrologue { get; init; } = true;

    public int Servers { get; init; } = Playground.Settings.Nodes;

    /// <summary>The servers take a snapshot so many entries after the prologue; null: as in free play.</summary>
    public int? SnapshotAfter { get; init; }

    public int MaxAppendBytes { get; init; } = Playground.Settings.Raft.MaxAppendBytes;

    /// <summary>Finds a seed in which the story happens, or in which a property is violated on the way.</summary>
    /// <exception cref="InvalidDataException">The servers no longer do what the lesson says.</exception>
    public Performance Perform()
    {
        var settings = Playground.Settings with
        {
            Nodes = Servers,
            Storage = Playground.Settings.Storage with { SnapshotEveryEntries = EntriesPerSnapshot() },
            Raft = Playground.Settings.Raft with { MaxAppendBytes = MaxAppendBytes },
        };
        var problems = new SortedSet<string>(StringComparer.Ordinal);
        for (var seed = 1UL; seed <= SeedsToTry; seed++)
        {
            var rehearsal = new Rehearsal(new Schedule(ClusterScenario.Instance, seed, settings));
            if (rehearsal.Run(HasPrologue ? _prologue.Concat(Steps) : Steps) is { } performance)
                return performance;
            problems.Add(rehearsal.Problem!);
        }

        throw new InvalidDataException(
            $"No seed tells the lesson '{Name}'. The picture does not show: {string.Join("; ", problems)}.");
    }

    private static Lesson Read(string resource)
    {
        using var file = typeof(Lesson).Assembly.GetManifestResourceStream(resource)!;
        return JsonSerializer.Deserialize<Lesson>(file, ScheduleJson.Options)!;
    }

    private int EntriesPerSnapshot()
    {
        if (SnapshotAfter is not { } entries)
            return Playground.Settings.Storage.SnapshotEveryEntries;
        // The number of the store's internal entries differs between releases.
        var prologue = (this with { Steps = [], SnapshotAfter = null }).Perform().Schedule;
        var leader = FilmRecorder.Record(prologue).FrameOf("n1", prologue.Settings.Faults.Duration)!;
        return (int)leader.Last + entries;
    }

    /// <summary>A step of a lesson. Its parts happen in the order in which they stand here.</summary>
    internal sealed record Step
    {
        /// <summary>The least time since the step before it.</summary>
        public int WaitMs { get; init; } = 1;

        /// <summary>The <see cref="Facts"/> that the step waits for.</summary>
        public Dictionary<string, string[]> Until { get; init; } = [];

        /// <summary>Further facts that must hold then, because the text claims them.</summary>
        public Dictionary<string, string[]> Shows { get; init; } = [];

        public IReadOnlyList<UserAction> Do { get; init; } = [];

        /// <summary>The server whose variables stand beside the text; null: the leader.</summary>
        public string? Chooses { get; init; }

        /// <summary>The page stops to show this text; null: it goes on. It begins at the first text.</summary>
        public string? Text { get; init; }
    }

    /// <summary>The text of a step, with its time.</summary>
    internal sealed record Caption(TimeSpan At, string Text, string? Chooses);

    /// <summary>A lesson as an ordinary schedule.</summary>
    internal sealed record Performance(Schedule Schedule, IReadOnlyList<Caption> Captions);
}
