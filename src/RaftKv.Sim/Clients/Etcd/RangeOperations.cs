using RaftKv.Etcd.Protocol;

namespace RaftKv.Sim.Etcd;

/// <summary>The calls Range and RangeStream. The checks see the merged responses of a stream as one.</summary>
internal static class RangeOperations
{
    public static async Task RunAsync(Operation operation, RangeRequest range)
    {
        var mayStream = range is
        {
            SortOrder: RangeRequest.Types.SortOrder.None,
            MinModRevision: 0, MaxModRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0,
        };
        var path = mayStream && operation.OneIn(4) ? MethodPaths.RangeStream : null;
        await operation.CallAsync(range, await operation.LogInAsync(), path);
    }
}
