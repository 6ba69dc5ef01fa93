using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Compares what a Clerk's commands acknowledge with its running calls. If it acknowledges too much, a retry loses its
/// result. If it acknowledges too little, the servers keep results until the session is full. Both rarely show in an
/// answer.
/// </summary>
internal static class PendingRequests
{
    public const string Property = "a Clerk's pending requests are its running calls";

    /// <summary>Records the command of a running call, and checks it.</summary>
    public static void Check(KvCommand command, IReadOnlyCollection<Call> running, CheckedStore store)
    {
        // A Clerk shares its options with the Clerks that it opens for other groups, but not its observer.
        var senders = running.Where(call => IsSame(call.Request, command.Request));
        if (senders.OrderBy(call => call.Command is not null).FirstOrDefault() is not { } sender)
            return;
        sender.Command = command;

        var first = command.FirstUnacknowledged.Value;
        var isExplained = false;
        foreach (var call in running.Where(call => call.Command?.ClientId == command.ClientId))
        {
            var number = call.Command!.RequestId.Value;
            isExplained |= number == first;
            if (number < first && !WasRefusedForItsSession(call, store))
                store.Oracle.Fail(Property, $"{sender} acknowledges request {number}, but {call} still waits for it");
        }

        if (!isExplained)
            store.Oracle.Fail(Property, $"{sender} keeps request {first} open, but no call waits for it");
    }

    /// <summary>A Clerk with etcd's rules acknowledges this refusal, and retries with a new number.</summary>
    private static bool WasRefusedForItsSession(Call call, CheckedStore store) => store.Oracles
        .SelectMany(oracle => oracle.Writes.GetValueOrDefault(call.Text, []))
        .Any(write => write.Result.Refusal?.Reason == KvReason.SessionHoldsTooMuch);

    /// <summary>A Clerk copies the grant for a shard to give it an id. Each grant has its own key object.</summary>
    private static bool IsSame(KvRequest called, KvRequest sent) =>
        ReferenceEquals(called, sent) || (called.ForKey is not null && ReferenceEquals(called.ForKey, sent.ForKey));
}
