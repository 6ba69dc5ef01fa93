using RaftKv.Etcd.Calls;
using RaftKv.Rpc;

namespace RaftKv.Etcd.Services;

/// <summary>Ends a stream of watches that is sent away, right after its last progress reports.</summary>
internal sealed class WatchEnd : ILastResponses, IDisposable
{
    private readonly WatchSet _watches;
    private readonly Call _call;
    private readonly TimeProvider _time;
    private readonly TimeSpan _longest;
    private EtcdException? _reason;
    private ITimer? _deadline;

    /// <param name="watches">The watches.</param>
    /// <param name="call">The stream.</param>
    /// <param name="time">The node's clock.</param>
    /// <param name="longest">The time for the reports. The client may not read, or the state be unreadable.</param>
    public WatchEnd(WatchSet watches, Call call, TimeProvider time, TimeSpan longest)
    {
        _watches = watches;
        _call = call;
        _time = time;
        _longest = longest;
        call.LastResponses = this;
    }

    /// <summary>Begins the reports. The stream ends even if the member recovers meanwhile.</summary>
    public void Begin(EtcdException reason)
    {
        if (_reason is not null)
            return;
        _reason = reason;
        _deadline = _time.CreateIdleTimer(Complete);
        _deadline.FireIn(_longest);
        _watches.ReportLastProgress();
    }

    /// <summary>Ends the stream. Call <see cref="Begin"/> first.</summary>
    public void Complete() => _call.CancelSoon(_reason!);

    public void Dispose()
    {
        _call.LastResponses = null;
        _deadline?.Dispose();
    }
}
