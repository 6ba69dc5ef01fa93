using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using RaftKv.Diagnostics;
using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Parts;

/// <summary>The host on which one drill runs, with its choices and its log.</summary>
internal sealed class Rig(SimWorld world, SimNode host)
{
    public const string Property = "a part keeps its rules";

    /// <summary>Enough for the messages and flushes of one step, and far less than any time-out.</summary>
    public static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    public SimWorld World => world;

    public SimNode Host => host;

    public NodePlatform Platform => host.Platform!;

    public TimeSpan Now => world.Now;

    /// <summary>The drill's own choices. They stay the same when a reduction changes the run before it.</summary>
    public IDecisions Choose { get; } = world.Decisions.Stream(Concern.Workload, -host.Name.Sum(letter => letter));

    /// <summary>The lines that the product has logged since the drill began or cleared this list.</summary>
    public List<LoggedLine> Lines { get; } = [];

    public static TimeSpan Ms(long milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    public static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;

    public int Below(int count) => Choose.Choose("drill", count);

    public bool OneIn(int count) => Below(count) == 0;

    public T Any<T>(params ReadOnlySpan<T> values) => values[Below(values.Length)];

    public Task SleepAsync(TimeSpan time) => Task.Delay(time, Platform.Time);

    /// <summary>Tells the trace of a step that involves no network and no disk.</summary>
    public void Note(object step) => world.Scheduler.Record(world.Scheduler.Current, TraceKind.Node, 0, 0, $"{step}");

    /// <summary>Waits for a condition that must become true within a time.</summary>
    public async Task UntilAsync(string what, Func<bool> condition, TimeSpan limit, [CallerFilePath] string file = "")
    {
        const int Looks = 20;
        for (var looks = 0; looks < Looks && !condition(); looks++)
            await SleepAsync(limit / Looks);
        Require(condition(), $"{what} takes more than {Seconds.Duration(limit)}", file);
    }

    /// <summary>Fails the seed unless a condition holds. The failure names the caller's file.</summary>
    [SuppressMessage("Performance", "CA1822", Justification = "A drill makes all its checks through its rig.")]
    public void Require(bool holds, string problem, [CallerFilePath] string file = "")
    {
        if (holds)
            return;
        // The path has the separators of the machine that has compiled it.
        var drill = Path.GetFileNameWithoutExtension(file.Split('/', '\\')[^1]);
        throw new InvariantViolationException(Property, $"in {drill}, {problem}");
    }

    public void Equal(string what, object? found, object? expected, [CallerFilePath] string file = "")
    {
        if (!Equals(found, expected))
            Require(false, $"{what} must be '{expected}', not '{found}'", file);
    }

    public void Between<T>(string what, T found, T least, T most, [CallerFilePath] string file = "")
        where T : IComparable<T>
    {
        if (found.CompareTo(least) < 0 || found.CompareTo(most) > 0)
            Require(false, $"{what} must be {least} to {most}, not {found}", file);
    }

    public void Says(string what, string? text, string words, [CallerFilePath] string file = "")
    {
        if (text?.Contains(words, StringComparison.Ordinal) != true)
            Require(false, $"{what} must say '{words}', but says '{text?.Trim()}'", file);
    }

    public void Same<T>(
        string what, IEnumerable<T> found, IEnumerable<T> expected, [CallerFilePath] string file = "") =>
        Equal(what, string.Join(' ', found), string.Join(' ', expected), file);

    /// <summary>Requires that an action fails with exactly this type, and that the message names the cause.</summary>
    public async Task RefusesAsync<T>(string cause, Func<Task> action, [CallerFilePath] string file = "")
        where T : Exception
    {
        var failure = await FailureOfAsync(action);
        var isOfType = failure?.GetType() == typeof(T);
        Require(isOfType, $"'{cause}' needs a {typeof(T).Name}, not '{failure?.Message}'", file);
        Says("the refusal", failure!.Message, cause, file);
    }

    /// <inheritdoc cref="FailureOfAsync"/>
    public static Exception? FailureOf(Action action)
    {
        try
        {
            action();
            return null;
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            return failure;
        }
    }

    /// <summary>Runs an action that may fail.</summary>
    /// <returns>Its exception; null if it succeeds.</returns>
    public static async Task<Exception?> FailureOfAsync(Func<Task> action)
    {
        try
        {
            await action();
            return null;
        }
        catch (Exception failure) when (failure is not InvariantViolationException)
        {
            return failure;
        }
    }
}
