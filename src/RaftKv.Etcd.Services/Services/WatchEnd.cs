using RaftKv.Etcd.Calls;
using RaftKv.Rpc;

namespace RaftKv.Etcd.Services;

/// <summary>Ends a stream of watches that must go to another member, right after its last progress reports.</summary>
/// <param name="watches">The watches.</param>
/// <param name="call">The stream.</param>
/// <param name="time">The node's clock.</param>
/// <param name="longest">The time for those reports. The client may not read, or the state may be unreadable.</param>
internal sealed class WatchEnd(WatchSet watches, Call call, TimeProvider time, TimeSpan longest) : IDisposable
{
    private EtcdException? _reason;
    private ITimer? _deadline;

    /// <summary>Begins the reports. The stream ends even if the member recovers meanwhile.</summary>
    public void Begin(EtcdException reason)
    {
        if (_reason is not null)
            return;
        _reason = reason;
        _deadline = time.CreateIdleTimer(Complete);
        _deadline.FireIn(longest);
        watches.ReportLastProgress();
    }

    /// <summary>Ends the stream. Call <see cref="Begin"/> first.</summary>
    public void Complete() => call.CancelSoon(_reason!);

    public void Dispose() => _deadline?.Dispose();
}
