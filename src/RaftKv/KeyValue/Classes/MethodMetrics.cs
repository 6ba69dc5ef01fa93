using System.Diagnostics.Metrics;

namespace RaftKv.KeyValue;

/// <summary>Counts and times the methods of a class where they run. Any thread may use it.</summary>
internal sealed class MethodMetrics(Counter<long> calls, Histogram<double> seconds, TimeProvider time)
{
    public long GetTimestamp() => time.GetTimestamp();

    /// <summary>Lets the counters of a method begin at zero. Otherwise a rate would miss its first failure.</summary>
    public void Announce(string method)
    {
        foreach (var result in (string[])["ok", "refused", "failed"])
            calls.Add(0, new("method", method), new("result", result));
    }

    /// <param name="method">The name in the code. A name from a request would let clients create labels.</param>
    /// <param name="beganAt">The timestamp before the call.</param>
    /// <param name="outcome">What the method has done.</param>
    public void Record(string method, long beganAt, in CallOutcome outcome)
    {
        KeyValuePair<string, object?> label = new("method", method);
        seconds.Record(time.GetElapsedTime(beganAt).TotalSeconds, label);
        var result = outcome switch
        {
            { Failure: not null } or { Result.Value: null } => "failed",
            { Result.Succeeded: true } => "ok",
            _ => "refused",
        };
        calls.Add(1, label, new("result", result));
    }
}
