using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using RaftKv.Etcd.Calls;
using RaftKv.Rpc;

namespace RaftKv.Etcd.Connections;

/// <summary>A request of which only a part has arrived. See <see cref="Uploads"/>.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and may be cancelled after the end.")]
internal sealed class Upload(PortConnection connection, TimeProvider time)
{
    private readonly CancellationTokenSource _ending = new();

    // A timestamp; 0 while the member does not wait for the client.
    private long _readingSince;
    private volatile bool _isStalled;

    /// <summary>The memory that <see cref="Uploads"/> has granted.</summary>
    public long Bytes { get; set; }

    /// <summary>Waits for further bytes.</summary>
    /// <exception cref="EtcdException">The upload has stalled, and others need its memory.</exception>
    public async ValueTask<ReadResult> ReadAsync(PipeReader body, CancellationToken cancellationToken)
    {
        using var onCancel = cancellationToken.UnsafeRegister(
            static ending => ((CancellationTokenSource)ending!).Cancel(), _ending);
        Volatile.Write(ref _readingSince, time.GetTimestamp());
        try
        {
            return await body.ReadAsync(_ending.Token);
        }
        catch (OperationCanceledException) when (_isStalled)
        {
            connection.Refusals.Add(RefusalCause.StalledClient);
            throw EtcdException.Of(GrpcStatus.Unavailable, "the client does not send the rest of its request");
        }
        finally
        {
            Volatile.Write(ref _readingSince, 0);
        }
    }

    /// <summary>Ends the upload if the member has been ready to read for so long, and nothing has come.</summary>
    public void EndIfStalled(TimeSpan timeout)
    {
        var since = Volatile.Read(ref _readingSince);
        if (since == 0 || _isStalled || time.GetElapsedTime(Math.Max(since, connection.InputOnItsWayAt)) < timeout)
            return;
        _isStalled = true;
        _ = _ending.CancelAsync();
    }
}
