using System.Collections.Concurrent;
using System.Diagnostics;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Soak;

/// <summary>
/// Runs three members under a steady load. It compares what they use at the end with what they used after a quarter of
/// the time.
/// </summary>
internal sealed class SoakRun(string directory, MemoryLimit limit, TimeSpan time, EventLog log) : IDisposable
{
    private static readonly TimeSpan _sampleInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _reportInterval = TimeSpan.FromMinutes(1);

    private readonly SoakMember[] _members = [new("n1", directory), new("n2", directory), new("n3", directory)];
    private readonly List<(TimeSpan At, SoakMember Member, Usage Usage)> _samples = [];
    private readonly ConcurrentDictionary<string, TimeSpan> _lastSuccess = [];
    private readonly Stopwatch _clock = new();

    /// <summary>Runs the soak. The log has its verdict.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, log.Failed);
        using var load = new SoakLoad([.. _members.Select(member => member.Port)]);
        foreach (var member in _members)
            member.Start(_members, limit);
        foreach (var member in _members)
            await Eventually.HoldsAsync($"{member.Name} is ready", member.IsReadyAsync);
        await load.FillAsync(end.Token);
        _clock.Start();
        var clients = Task.WhenAll(load.Activities.SelectMany(
            activity => Enumerable.Range(0, activity.AtOnce).Select(_ => RepeatAsync(activity, end.Token))));
        try
        {
            await SampleAsync(end.Token);
        }
        finally
        {
            await end.CancelAsync();
            await clients;
        }

        Judge(load);
    }

    public void Dispose() => Array.ForEach(_members, member => member.Dispose());

    private async Task RepeatAsync(Activity activity, CancellationToken end)
    {
        var interval = TimeSpan.FromSeconds(activity.AtOnce / activity.PerSecond);
        await Task.Delay(interval * Random.Shared.NextDouble(), end).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing);
        while (!end.IsCancellationRequested)
        {
            var next = Task.Delay(interval, end);
            try
            {
                await activity.RunAsync(end);
                _lastSuccess[activity.Name] = _clock.Elapsed;
                log.Count(activity.Name);
            }
            catch (InvalidDataException wrong)
            {
                log.Fail("client", wrong.Message);
            }
            catch (Exception failure) when (failure is IOException or HttpRequestException)
            {
                // A member may refuse work. It must not refuse it for ever, which Judge checks.
                log.Count($"times '{failure.Message}'");
            }
            catch (OperationCanceledException)
            {
                return;
            }

            await next.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SampleAsync(CancellationToken end)
    {
        var reported = TimeSpan.Zero;
        while (_clock.Elapsed < time)
        {
            await Task.Delay(_sampleInterval, end);
            foreach (var member in _members)
                await SampleAsync(member);
            if (_clock.Elapsed - reported < _reportInterval)
                continue;
            foreach (var member in _members)
                log.Say(member.Name, $"{MeanOf(member, reported, _clock.Elapsed)}");
            reported = _clock.Elapsed;
        }
    }

    private async Task SampleAsync(SoakMember member)
    {
        try
        {
            _samples.Add((_clock.Elapsed, member, await member.MeasureAsync()));
        }
        catch (Exception failure) when (failure is HttpRequestException or InvalidOperationException)
        {
            // The process may need a moment to end.
            await Task.Delay(_sampleInterval);
            log.Fail(member.Name, member.ExitCode is { } code ? $"has ended with code {code}" : failure.Message);
        }
    }

    private Usage? MeanOf(SoakMember member, TimeSpan from, TimeSpan to)
    {
        var samples = _samples.Where(sample => sample.Member == member && sample.At >= from && sample.At <= to)
            .Select(sample => sample.Usage).ToList();
        return samples.Count > 0 ? Usage.MeanOf(samples) : null;
    }

    private void Judge(SoakLoad load)
    {
        // A few minutes have few compactions and snapshots, so their means vary more.
        var noiseBytes = time < TimeSpan.FromMinutes(10) ? 24 << 20 : 0;
        foreach (var member in _members)
        {
            if (MeanOf(member, time * 0.15, time * 0.35) is not { } early
                || MeanOf(member, time * 0.8, _clock.Elapsed) is not { } late)
            {
                log.Fail(member.Name, "has given too few samples");
                continue;
            }

            log.Say(member.Name, $"after a quarter: {early}");
            log.Say(member.Name, $"at the end:      {late}");
            foreach (var growth in late.GrowthSince(early, noiseBytes))
                log.Fail(member.Name, growth);
            if (!late.IsAccountTrue)
                log.Fail(member.Name, "its account of memory differs from its live heap");
            if (limit.Cgroup is null && late.PeakResidentBytes > limit.Bytes)
                log.Fail(member.Name, $"had {late.PeakResidentBytes >> 20} MiB resident, more than its limit");
        }

        foreach (var activity in load.Activities.Where(each => _lastSuccess.GetValueOrDefault(each.Name) < time / 2))
            log.Fail("client", $"{activity.Name} have not succeeded in the second half");
    }
}
