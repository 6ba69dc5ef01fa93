using System.Diagnostics.Metrics;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The figures of a class that an operator sees in the metrics.</summary>
public sealed class ClassMetricsTests
{
    private const string Prefix = "raftkv_class_";

    private readonly List<(string Metric, string Labels, double Value)> _measured = [];

    [Fact]
    public void Each_run_of_a_method_counts_once_with_its_result() => Run(async (lab, _) =>
    {
        var cake = lab.Client<Cake>();
        await cake.CallAsync(c => c.Share(2));
        await Assert.ThrowsAsync<CommandRefusedException>(() => cake.CallAsync(c => c.Share(-1)));
        await Assert.ThrowsAsync<MethodFailedException>(() => cake.CallAsync(c => c.Share(0)));
        await Assert.ThrowsAsync<KvRejectedException>(
            async () => await lab.Clerk.ExecuteAsync(new KvRequest(KvOperation.Call, "Unknown")));
        await lab.RestAsync();
        await cake.CallAsync(c => c.Grams());

        Assert.Equal(
            ["Bake ok", "Grams ok", "Share failed", "Share ok", "Share refused"],
            Of("calls_total").Where(one => one.Value > 0).Select(one => one.Labels).Order(StringComparer.Ordinal));
        Assert.Equal(3, Of("call_duration_seconds").Count(one => one.Labels == "Share"));
        Assert.Contains(("Bake failed", 0), Of("calls_total"));
    });

    [Fact]
    public void The_end_of_the_shadow_and_the_pauses_after_it_are_shown() => Run(async (lab, listener) =>
    {
        var hosted = lab.Cluster.Leader.StateMachine.State.Class.Object;
        await lab.Client<Cake>().CallAsync(c => c.Share(2));
        await lab.RestAsync();
        listener.RecordObservableInstruments();

        hosted.Shadow!.End("the test ends it");
        lab.ReplaceWorker(lab.Cluster.Leader, job => ClassLab.AfterAsync(lab.Rig, Rig.Ms(500), job));
        lab.Cluster.Leader.Replica.Snapshots.TakeNow();
        await lab.RestAsync();
        listener.RecordObservableInstruments();

        Assert.Equal([1, 0], Of("has_shadow").Select(one => one.Value));
        var (cause, seconds) = Assert.Single(Of("pause_duration_seconds"));
        Assert.Equal("snapshot", cause);
        Assert.Equal(0.5, seconds, tolerance: 0.01);
    });

    private IEnumerable<(string Labels, double Value)> Of(string metric) =>
        _measured.Where(one => one.Metric == Prefix + metric).Select(one => (one.Labels, one.Value));

    private void Run(Func<ClassLab, MeterListener, Task> test) => ClassLab.Run<Cake>(
        async lab =>
        {
            using var listener = new MeterListener { InstrumentPublished = Enable };
            listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
            listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, value, tags));
            listener.Start();
            using var meter = new KvServerMeter(lab.Cluster.Leader, scope: this);
            await test(lab, listener);
        },
        lab => lab.Serving = lab.Serving with { KeepsShadow = true });

    private void Enable(Instrument instrument, MeterListener listener)
    {
        if (instrument.Meter.Scope == this)
            listener.EnableMeasurementEvents(instrument);
    }

    private void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
        _measured.Add((instrument.Name, string.Join(' ', tags.ToArray().Select(tag => tag.Value)), value));

    [ClassVersion(1)]
    private sealed class Cake
    {
        private int _grams = 600;

        public void Share(int people)
        {
            if (people < 0)
                throw new CommandRefusedException("nobody is there");
            _grams /= people;
            Replicated.CallAt(Replicated.Time.GetUtcNow().AddSeconds(1), () => Bake());
        }

        [Timer]
        public void Bake() => _grams += 600;

        [Query]
        public int Grams() => _grams;
    }
}
