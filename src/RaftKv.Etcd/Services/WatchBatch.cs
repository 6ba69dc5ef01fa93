using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>A response of a watch stream whose events are not converted yet, which is done off the loop.</summary>
/// <param name="Head">The response without its events.</param>
/// <param name="Watch">The watch of the changes; <see langword="null"/> if there are none.</param>
/// <param name="Changes">The changes of one or more whole revisions.</param>
internal readonly record struct WatchBatch(WatchResponse Head, Watch? Watch, IReadOnlyList<KvEvent> Changes)
{
    /// <summary>Creates the response, in several parts if it is large and the client can join them.</summary>
    /// <param name="fragmentBytes">The size that only a fragment with a single event may reach.</param>
    public IEnumerable<WatchResponse> ToResponses(int fragmentBytes)
    {
        var response = Head.Clone();
        var headBytes = new WatchResponse(Head) { Fragment = true }.CalculateSize();
        long bytes = headBytes;
        foreach (var change in Changes)
        {
            var converted = Watch!.ToEvent(change);
            var more = Watch.WantsFragments ? 1 + CodedOutputStream.ComputeMessageSize(converted) : 0;
            if (more > 0 && response.Events.Count > 0 && bytes + more >= fragmentBytes)
            {
                response.Fragment = true;
                yield return response;
                (response, bytes) = (Head.Clone(), headBytes);
            }

            response.Events.Add(converted);
            bytes += more;
        }

        yield return response;
    }
}
