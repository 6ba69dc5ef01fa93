using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>Asks for a node's health from outside its loop, and answers even if the loop is stuck.</summary>
/// <param name="loop">The node's loop.</param>
/// <param name="clock">A clock whose timers do not depend on that loop.</param>
internal sealed class HealthProbe(NodeLoop loop, TimeProvider clock)
{
    /// <summary>The parameter with which only a voter passes <c>/readyz</c>.</summary>
    public const string VotersOnly = "voter=true";

    private const string Loop = "loop";
    private const long NobodyWaits = long.MinValue;

    private long _waitingSince = NobodyWaits;

    /// <summary>The node's checks; <see langword="null"/> until it has read its data.</summary>
    public NodeHealth? Health { get; set; }

    /// <summary>Says on the loop why only a restart helps the node; <see langword="null"/> while it runs.</summary>
    public Func<string?> WhyStopped { get; init; } = static () => null;

    /// <summary>Why the store of a ready node refuses writes; <see langword="null"/> if it has room.</summary>
    public string? LackOfSpace => Alarms.Any(alarm => alarm.Kind == KvAlarmKind.NoSpace)
        ? $"{new KvRefusal(KvReason.NoSpace)}"
        : FullStore.FirstOrDefault().Problem;

    /// <summary>Checks whether the node is alive: its loop responds, and its replica has not stopped.</summary>
    public Task<HealthReport> LiveAsync() => AskAsync(
        () => Task.FromResult(new HealthReport(WhyStopped() is { } fault ? [new("replica", fault)] : [])),
        HealthCheck.Timeout);

    /// <summary>Checks whether the node is ready for writes.</summary>
    public Task<HealthReport> ReadyAsync(bool needsVote = false) => Health is { } health
        ? AskAsync(needsVote ? health.CheckVoterAsync : health.CheckAsync, health.LongestCheck + HealthCheck.Timeout)
        : Task.FromResult(new HealthReport([new("start", "the node is still reading its log")]));

    /// <summary>Answers <c>/health</c>. As in etcd, each alarm is a failure. So is a full store without one.</summary>
    /// <param name="query">With <c>serializable=true</c>, the node needs no leader.</param>
    public async Task<HealthReport> HealthPageAsync(string query) => Page(
        await (Parameters(query).Contains("serializable=true") ? LiveAsync() : ReadyAsync()), query,
        Alarms.DistinctBy(alarm => alarm.Kind).Select(
            alarm => new HealthResult(alarm.Name, $"{alarm.Refusal}") { Failure = $"ALARM {alarm.Name}" })
            .Concat(FullStore));

    /// <summary>Answers <c>/readyz</c>. As in etcd, a full store is ready, because it serves deletions.</summary>
    /// <param name="query">The query of the URL.</param>
    /// <param name="more">Further results.</param>
    public async Task<HealthReport> ReadyPageAsync(string query, params HealthResult[] more) => Page(
        await ReadyAsync(needsVote: Parameters(query).Contains(VotersOnly)), query,
        Alarms.Where(alarm => alarm.Kind == KvAlarmKind.Corrupt).Take(1)
            .Select(alarm => new HealthResult("data_corruption", $"{alarm.Refusal}")).Concat(more)).ForReadiness();

    private IReadOnlyList<KvAlarm> Alarms => Health?.Alarms() ?? [];

    private HealthResult[] FullStore => Health?.WhyStoreIsFull is { } cause ? [new("NOSPACE", cause)] : [];

    public static string[] Parameters(string query) => query.TrimStart('?').Split('&');

    /// <summary>Adds results to a report, and leaves out the checks that the query names with <c>exclude</c>.</summary>
    private static HealthReport Page(HealthReport report, string query, IEnumerable<HealthResult> more) =>
        new([.. report.Results.Concat(more).Where(result => !Parameters(query).Contains($"exclude={result.Check}"))]);

    private async Task<HealthReport> AskAsync(Func<Task<HealthReport>> check, TimeSpan timeout)
    {
        var now = clock.GetTimestamp();
        var earlier = Interlocked.CompareExchange(ref _waitingSince, now, NobodyWaits);
        var since = earlier == NobodyWaits ? now : earlier;
        // Probes must not pile up behind a loop that is stuck.
        if (clock.GetElapsedTime(since) >= HealthCheck.Timeout)
            return Busy(since);
        var answer = new TaskCompletionSource<HealthReport>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var timer = clock.CreateTimer(
            _ => answer.TrySetResult(Busy(since)), null, timeout, Timeout.InfiniteTimeSpan);
        loop.Post(
            async void (_) =>
            {
                Interlocked.Exchange(ref _waitingSince, NobodyWaits);
                answer.TrySetResult(new HealthReport([new(Loop, null), .. (await check()).Results]));
            },
            null);
        return await answer.Task;
    }

    private HealthReport Busy(long since) =>
        new([new(Loop, HealthCheck.For("the loop has been busy", clock.GetElapsedTime(since)))]);
}
