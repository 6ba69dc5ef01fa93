using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;

namespace RaftKv.Sim.Clients.Etcd;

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
        if (!mayStream && range.SortOrder != RangeRequest.Types.SortOrder.Ascend && operation.OneIn(10))
        {
            await RequireRefusalAsync(operation, range);
            return;
        }

        var path = mayStream && operation.OneIn(4) ? MethodPaths.RangeStream : null;
        await operation.CallAsync(range, await operation.LogInAsync(), path);
    }

    /// <summary>
    /// Sends several ranges to a member that is busy for a moment, so that they share a read barrier and its queues.
    /// One more comes while that barrier is under way, and must not rely on it.
    /// </summary>
    public static async Task RunCrowdAsync(Operation operation, KeyRequests keys)
    {
        var latency = operation.Notes.Configuration.Faults.Latency;
        var login = await operation.LogInAsync();
        operation.Member = operation.DrawMember();
        operation.Notes.Members.KeepBusy(operation.Member.Value, latency * 3);
        List<Task> ranges = [.. Enumerable.Range(0, operation.Pick(2, 3)).Select(_ => ReadAsync())];
        await operation.Client.WaitAsync(latency * operation.Pick(3, 4));
        ranges.Add(ReadAsync());
        operation.Member = null;
        foreach (var range in ranges)
            await range;

        Task ReadAsync() => operation.CallAsync(keys.Range(), login);
    }

    /// <summary>A stream neither sorts nor filters. The model knows only Range, so it does not see this call.</summary>
    private static async Task RequireRefusalAsync(Operation operation, RangeRequest range)
    {
        var call = await operation.CallAsync(range, Login.Root, MethodPaths.RangeStream);
        operation.Notes.Calls.Remove(call);
        if (call.Response is not null)
            operation.Notes.World.Fail("invalid requests are rejected", $"{call} streams a sorted or filtered range");
    }
}
