using System.Diagnostics;
using System.Diagnostics.Metrics;
using RaftKv.Etcd.Calls;
using Label = System.Collections.Generic.KeyValuePair<string, object?>;

namespace RaftKv.Etcd.Metrics;

/// <summary>Counts and times the calls of each method, as etcd does. JSON calls count, too.</summary>
internal sealed class CallMetrics
{
    private readonly Dictionary<string, Counts> _methods;
    private readonly Histogram<double> _seconds;

    public CallMetrics(Meter meter, IEnumerable<Method> methods)
    {
        Traffic = new ClientTraffic(meter);
        _methods = methods.ToDictionary(method => method.Path, method => new Counts(LabelsOf(method)));
        meter.CreateObservableCounter(
            "grpc_server_started_total",
            () => _methods.Values.Select(method => new Measurement<long>(method.Started, method.Labels)),
            description: "Calls of the etcd API that have begun.");
        meter.CreateObservableCounter(
            "grpc_server_handled_total",
            () => from method in _methods.Values
                  from status in Enum.GetValues<GrpcStatus>()
                  where status == GrpcStatus.Ok || method.Ended[(int)status] > 0
                  select new Measurement<long>(
                      method.Ended[(int)status], (Label[])[new("grpc_code", NameOf(status)), .. method.Labels]),
            description: "Calls of the etcd API that have ended.");
        meter.CreateObservableCounter(
            "etcd_mvcc_range_total", () => _methods["/etcdserverpb.KV/Range"].Started,
            description: "Calls of Range that have begun.");
        _seconds = meter.CreateHistogram(
            "grpc_server_handling_seconds", "s",
            "Duration of the calls of the etcd API, except for streams, Lock and Campaign.", null,
            new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
            });
    }

    /// <summary>The bytes of all calls.</summary>
    public ClientTraffic Traffic { get; }

    /// <summary>Counts the beginning of a call. Any thread may call this.</summary>
    public Running Begin(Method method)
    {
        var counts = _methods[method.Path];
        Interlocked.Increment(ref counts.Started);
        // A wait for a lock or an event is no slow request, but etcd's alert would take it for one.
        return new Running(counts, method.Waits ? null : _seconds, Stopwatch.GetTimestamp());
    }

    private static Label[] LabelsOf(Method method)
    {
        var names = method.Path.Split('/');
        var type = !method.IsStream ? "unary"
            : names[2] is "Watch" or "LeaseKeepAlive" ? "bidi_stream"
            : "server_stream";
        return [new("grpc_method", names[2]), new("grpc_service", names[1]), new("grpc_type", type)];
    }

    private static string NameOf(GrpcStatus status) => status switch
    {
        GrpcStatus.Ok => "OK",
        GrpcStatus.Cancelled => "Canceled",
        _ => $"{status}",
    };

    /// <summary>A call that has begun.</summary>
    internal readonly struct Running(Counts counts, Histogram<double>? seconds, long began)
    {
        /// <summary>Counts the end of the call.</summary>
        public void End(GrpcStatus status)
        {
            Interlocked.Increment(ref counts.Ended[(int)status]);
            seconds?.Record(Stopwatch.GetElapsedTime(began).TotalSeconds, counts.Labels.AsSpan());
        }
    }

    /// <summary>The calls of one method.</summary>
    internal sealed class Counts(Label[] labels)
    {
        public long Started;

        public Label[] Labels => labels;

        /// <summary>By status.</summary>
        public long[] Ended { get; } = new long[(int)GrpcStatus.Unauthenticated + 1];
    }
}
