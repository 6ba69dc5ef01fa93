using System.Diagnostics.Metrics;
using System.Text;
using Prometheus;
using Tags = System.ReadOnlySpan<System.Collections.Generic.KeyValuePair<string, object?>>;

namespace RaftKv.Node.Http;

/// <summary>
/// The metrics of one scope in Prometheus' text format 0.0.4. It passes the instruments to prometheus-net under their
/// own names. That library's adapter would rename them, and turn counters into gauges.
/// </summary>
internal sealed class PrometheusText : IDisposable
{
    private readonly Lock _gate = new();
    private readonly MeterListener _listener = new();
    private readonly CollectorRegistry _histograms = Metrics.NewCustomRegistry();
    private readonly List<Action> _declarations = [];
    private MetricFactory? _observed;

    /// <summary>Starts to listen to instruments.</summary>
    /// <param name="scope">The scope of the meters to show.</param>
    public PrometheusText(object scope)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Scope == scope)
                listener.EnableMeasurementEvents(instrument, RecorderOf(instrument));
        };
        _listener.SetMeasurementEventCallback<long>(static (_, value, tags, to) => ((Recorder)to!)(value, tags));
        _listener.SetMeasurementEventCallback<double>(static (_, value, tags, to) => ((Recorder)to!)(value, tags));
        _listener.Start();
    }

    private delegate void Recorder(double value, Tags tags);

    /// <summary>Reads all instruments and writes their values.</summary>
    public string Write()
    {
        // In a new registry, a series that is no longer observed disappears, such as that of a removed member.
        var observed = Metrics.NewCustomRegistry();
        lock (_gate)
        {
            _observed = Metrics.WithCustomRegistry(observed);
            _declarations.ForEach(declare => declare());
            _listener.RecordObservableInstruments();
        }

        using var text = new MemoryStream();
        foreach (var registry in (CollectorRegistry[])[observed, _histograms])
            registry.CollectAndExportAsTextAsync(text).GetAwaiter().GetResult();
        return Encoding.UTF8.GetString(text.ToArray());
    }

    /// <summary>Stops listening.</summary>
    public void Dispose() => _listener.Dispose();

    private static string[] Names(Tags tags) => [.. tags.ToArray().Select(tag => tag.Key)];

    private static string[] Values(Tags tags)
    {
        var values = new string[tags.Length];
        for (var i = 0; i < values.Length; i++)
            values[i] = tags[i].Value?.ToString() ?? "";
        return values;
    }

    /// <exception cref="ArgumentException">
    /// This kind of instrument is not supported. The code that creates the instrument gets this exception at once.
    /// </exception>
    private Recorder RecorderOf(Instrument instrument)
    {
        var (name, help) = (instrument.Name, instrument.Description ?? "");
        return instrument switch
        {
            ObservableCounter<long> or ObservableCounter<double> => Observed(
                labels => _observed!.CreateCounter(name, help, labels, new() { SuppressInitialValue = true }),
                (Counter.Child counter, double value) => counter.IncTo(value)),
            ObservableGauge<long> or ObservableGauge<double> => Observed(
                labels => _observed!.CreateGauge(name, help, labels, new() { SuppressInitialValue = true }),
                (Gauge.Child gauge, double value) => gauge.Set(value)),
            Histogram<double> { Advice.HistogramBucketBoundaries: { } limits } =>
                HistogramOf(name, help, new() { Buckets = [.. limits] }),
            _ => throw new ArgumentException($"{name} is a {instrument.GetType().Name}: not supported here."),
        };
    }

    /// <summary>An instrument that observes nothing still has its help and its type.</summary>
    private Recorder Observed<TChild>(Func<string[], Collector<TChild>> create, Action<TChild, double> set)
        where TChild : ChildBase
    {
        lock (_gate)
            _declarations.Add(() => create([]));
        return (value, tags) => set(create(Names(tags)).WithLabels(Values(tags)), value);
    }

    /// <summary>Only the first measurement tells the labels. Until then, the histogram has none.</summary>
    private Recorder HistogramOf(string name, string help, HistogramConfiguration buckets)
    {
        var factory = Metrics.WithCustomRegistry(_histograms);
        var plain = factory.CreateHistogram(name, help, buckets);
        Histogram? labelled = null;
        return (value, tags) =>
        {
            if (tags.IsEmpty)
            {
                plain.Observe(value);
                return;
            }

            plain.Unpublish();
            labelled ??= factory.CreateHistogram(name, help, Names(tags), buckets);
            labelled.WithLabels(Values(tags)).Observe(value);
        };
    }
}
