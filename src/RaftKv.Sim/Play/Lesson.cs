using System.Text.Json;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Play;

/// <summary>
/// A short story about Raft, from a file in <c>Lessons/</c>. Its steps wait for sentences of the film instead of times,
/// so a lesson stays true when the timing of the servers changes.
/// </summary>
internal sealed record Lesson
{
    private const int SeedsToTry = 50;
    private const string Resources = "RaftKv.Sim.Lessons.";

    /// <summary>How long a step waits for its sentence.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    /// <summary>The page counts in microseconds, and an action follows everything that it has shown.</summary>
    private static readonly TimeSpan _instant = TimeSpan.FromMicroseconds(1);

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

    public required IReadOnlyList<Step> Steps { get; init; }

    /// <summary>Something to try at the end.</summary>
    public required string Exercise { get; init; }

    /// <summary>Words of a sentence that would confuse the story; null: any run will do.</summary>
    public string? Without { get; init; }

    public int Servers { get; init; } = Playground.Settings.Nodes;

    public int SnapshotEveryEntries { get; init; } = Playground.Settings.Storage.SnapshotEveryEntries;

    public int MaxAppendBytes { get; init; } = Playground.Settings.Raft.MaxAppendBytes;

    /// <summary>Finds a seed in which the story happens, or in which a property is violated on the way.</summary>
    /// <exception cref="InvalidDataException">The servers no longer do what the lesson says.</exception>
    public Performance Perform()
    {
        var settings = Playground.Settings with
        {
            Nodes = Servers,
            Storage = Playground.Settings.Storage with { SnapshotEveryEntries = SnapshotEveryEntries },
            Raft = Playground.Settings.Raft with { MaxAppendBytes = MaxAppendBytes },
        };
        var missed = new SortedSet<string>(StringComparer.Ordinal);
        for (var seed = 1UL; seed <= SeedsToTry; seed++)
        {
            if (TryPerform(new Schedule(ClusterScenario.Instance, seed, settings), missed) is { } performance)
                return performance;
        }

        throw new InvalidDataException(
            $"No seed tells the lesson '{Name}'. Its steps wait in vain for: {string.Join("; ", missed)}.");
    }

    private static Lesson Read(string resource)
    {
        using var file = typeof(Lesson).Assembly.GetManifestResourceStream(resource)!;
        return JsonSerializer.Deserialize<Lesson>(file, ScheduleFile.Json)!;
    }

    private Performance? TryPerform(Schedule schedule, SortedSet<string> missed)
    {
        var captions = new List<Caption>();
        var now = TimeSpan.Zero;
        var film = FilmRecorder.Record(schedule);
        foreach (var step in Steps)
        {
            var failedAt = new TimeSpan(film.Result.FailedAtTicks ?? long.MaxValue);
            var cue = step.After is null ? now : CueOf(step.After, film, now);
            if (failedAt <= (cue ?? now + _patience))
                break;
            if (cue is null)
            {
                missed.Add(step.After!);
                return null;
            }

            now = RoundedDown(cue.Value) + _instant + TimeSpan.FromMilliseconds(step.WaitMs);
            if (step.Text is not null)
                captions.Add(new Caption(now, step.Text));
            if (step.Do.Count == 0)
                continue;
            var actions = step.Do.Select(action => action with { At = now });
            schedule = schedule.With([.. schedule.Actions, .. actions], now + (_patience * 2));
            film = FilmRecorder.Record(schedule);
        }

        if (Without is not null && CueOf(Without, film, TimeSpan.Zero) < now && film.Result.Violation is null)
            return null;
        // A failure may come after the last step, and a shorter run would hide it.
        var end = film.Result.Violation is null ? now + _patience : schedule.Settings.Faults.Duration;
        return new Performance(schedule.With(schedule.Actions, end), captions);
    }

    private static TimeSpan? CueOf(string words, Film film, TimeSpan from) => film.Sentences
        .Find(each => each.At >= from && each.At < from + _patience
            && words.Split('|').Any(choice => each.Text.Contains(choice, StringComparison.Ordinal)))?.At;

    private static TimeSpan RoundedDown(TimeSpan time) => new(time.Ticks / _instant.Ticks * _instant.Ticks);

    /// <summary>A step of a lesson.</summary>
    internal sealed record Step
    {
        /// <summary>
        /// Words of the sentence that the step waits for; null: it follows the step before it. Words after a | name
        /// what a server with a planted bug does instead.
        /// </summary>
        public string? After { get; init; }

        /// <summary>A further delay. A few milliseconds let new messages leave their sender in the picture.</summary>
        public int WaitMs { get; init; }

        public IReadOnlyList<UserAction> Do { get; init; } = [];

        /// <summary>The page stops to show this text; null: it goes on. It begins at the first text.</summary>
        public string? Text { get; init; }
    }

    /// <summary>The text of a step, with its time.</summary>
    internal sealed record Caption(TimeSpan At, string Text);

    /// <summary>A lesson as an ordinary schedule.</summary>
    internal sealed record Performance(Schedule Schedule, IReadOnlyList<Caption> Captions);
}
