using RaftKv.Client;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Calls;
using RaftKv.KeyValue;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Reads a <see cref="LockQueueKeys"/> once for all callers on this member who ask meanwhile. With a read each, n
/// callers who come together would cost n², time out and retry. A caller only shares a read that begins after it has
/// asked.
/// </summary>
internal sealed class SharedQueueReads(Store store)
{
    // The callers of the next read, for each name that is being read.
    private readonly Dictionary<KvKey, List<Caller>> _next = [];

    /// <summary>Finds a caller's place. It waits for a leader, unless the client requires one.</summary>
    public async Task<LockQueueKeys.Position> ReadAsync(KvKey name, LockQueueKeys.Ticket ticket, Call call)
    {
        var caller = new Caller(ticket, call);
        using var onCancel = call.Cancellation.Register(() => caller.TrySetCanceled(call.Cancellation));
        if (_next.TryAdd(name, [caller]))
            ReadWhileWanted(name);
        else
            _next[name].Add(caller);
        return await caller.Task;
    }

    // async void, so that an unexpected exception reaches the loop and is not lost in a task.
    private async void ReadWhileWanted(KvKey name)
    {
        // The reads serve later callers, too.
        Tracing.LeaveTrace();
        var queue = new LockQueueKeys(name, request => store.ReadForWaiterAsync(request)) { CountsEveryKey = true };
        var next = _next[name];
        while (next.FindAll(caller => !caller.Task.IsCompleted) is { Count: > 0 } callers)
        {
            next.Clear();
            try
            {
                var positions = await queue.ReadForAsync(callers.ConvertAll(caller => caller.Ticket));
                await store.ForEachAsync(
                    callers, caller => caller.TrySetResult(positions.Of(caller.Ticket)), call: null);
            }
#pragma warning disable CA1031 // The exception is passed on to the callers.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                RetryOrFail(callers, failure, next);
            }
        }

        _next.Remove(name);
    }

    private void RetryOrFail(List<Caller> callers, Exception failure, List<Caller> next)
    {
        var endings = new EndingQueue(store.Turns.Watches);
        foreach (var caller in callers)
        {
            // The Clerk has tried for its whole time-out, with pauses.
            if (failure is ClerkUnavailableException && store.KeepsWaiting(caller.Call))
                next.Add(caller);
            else
                endings.Add(() => caller.TrySetException(failure));
        }
    }

    private sealed class Caller(LockQueueKeys.Ticket ticket, Call call) : TaskCompletionSource<LockQueueKeys.Position>
    {
        public LockQueueKeys.Ticket Ticket => ticket;

        public Call Call => call;
    }
}
