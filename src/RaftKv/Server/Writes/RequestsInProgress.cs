using System.Runtime.InteropServices;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// The requests that this server has proposed and that are still in progress. A retry of such a request waits for the
/// existing entry. If every retry added an entry, a slow cluster would fall further behind with each of them.
/// </summary>
/// <remarks>
/// This only saves entries. The state machine's sessions ensure that a write is applied once, so this class need not
/// know entries from earlier leaders. At most two callers wait for an entry: the first and the latest.
/// </remarks>
internal sealed class RequestsInProgress(Func<KvCommand, ValueTask<KvReply>> propose)
{
    private static readonly KvReply _failed = new(
        KvStatus.Unknown, "the server failed while it handled the command, which may still be applied");

    private readonly Dictionary<RequestKey, TaskCompletionSource<KvReply>?> _latest = [];

    /// <summary>The response to an attempt whose place a retry has taken.</summary>
    public static KvReply Superseded { get; } = new(
        KvStatus.Unknown, "the client retried the request; the newer attempt gets the response");

    /// <summary>The client and the number of each request in progress.</summary>
    public IEnumerable<(ClientId, RequestId)> All => _latest.Keys.Select(key => (key.Client, key.Number));

    /// <summary>How many requests were repeated while they were in progress.</summary>
    public long Repeated { get; private set; }

    /// <summary>Whether a command would only wait for an earlier attempt.</summary>
    public bool Contains(KvCommand command) => _latest.ContainsKey(RequestKey.Of(command));

    /// <summary>
    /// Proposes a command and returns its response. If the command is already in progress, waits for it.
    /// </summary>
    public async ValueTask<KvReply> RunAsync(KvCommand command)
    {
        // A KeepAlive takes effect through its time, so each one counts. A request without a client id is never a
        // retry.
        if (command.Operation == KvOperation.KeepAlive || command.ClientId == default)
            return await propose(command);
        var request = RequestKey.Of(command);
        ref var latest = ref CollectionsMarshal.GetValueRefOrAddDefault(_latest, request, out var isRepeated);
        if (isRepeated)
        {
            Repeated++;
            Moments.Reach(Moment.RetryWaits);
            var earlier = latest;
            latest = new TaskCompletionSource<KvReply>();
            var answer = latest.Task;
            earlier?.SetResult(Superseded);
            return await answer;
        }

        var reply = _failed;
        try
        {
            return reply = await propose(command);
        }
        finally
        {
            _latest.Remove(request, out var repetition);
            repetition?.SetResult(reply);
        }
    }
}
