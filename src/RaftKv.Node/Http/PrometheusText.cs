using System.Diagnostics.Metrics;
using System.Text;

namespace RaftKv.Node.Http;

/// <summary>
/// The metrics of one scope in Prometheus' text format 0.0.4. It uses the same instruments as OpenTelemetry and keeps
/// their names.
/// </summary>
internal sealed class PrometheusText : IDisposable
{
    private readonly object _gate = new();
    private readonly MeterListener _listener = new();
    private readonly SortedDictionary<string, MetricFamily> _families = new(StringComparer.Ordinal);

    /// <summary>Starts to listen to instruments.</summary>
    /// <param name="scope">The scope of the meters to show.</param>
    public PrometheusText(object scope)
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Scope != scope)
                return;
            var family = MetricFamily.Of(instrument);
            lock (_gate)
                _families.Add(instrument.Name, family);
            listener.EnableMeasurementEvents(instrument, family);
        };
        _listener.SetMeasurementEventCallback<long>(
            static (_, value, tags, family) => ((MetricFamily)family!).Add(value, tags));
        _listener.SetMeasurementEventCallback<double>(
            static (_, value, tags, family) => ((MetricFamily)family!).Add(value, tags));
        _listener.Start();
    }

    /// <summary>Reads all instruments and writes their values.</summary>
    public string Write()
    {
        lock (_gate)
        {
            _listener.RecordObservableInstruments();
            var text = new StringBuilder();
            foreach (var family in _families.Values)
                family.WriteTo(text);
            return text.ToString();
        }
    }

    /// <summary>Stops listening.</summary>
    public void Dispose() => _listener.Dispose();
}
