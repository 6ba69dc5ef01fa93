using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>
/// A stream of the service Watch. It reads every response that the model predicts before the next call is made. A
/// server may choose the order of different watches, and how many revisions it sends in one response.
/// </summary>
internal sealed class ComparedStream(
    Caller? caller, Func<IMessage, ValueTask> write, Func<Task<Answer>> read, Func<ValueTask> close) : IAsyncDisposable
{
    private const int MostRequests = 24;
    private const long NoWatch = -1;

    private readonly SortedDictionary<long, Watch> _watches = [];
    private readonly HashSet<long> _asksForProgress = [];
    private long _nextId;
    private int _requests;

    /// <summary>The user, even if the token expires. A token counts only while authentication is on.</summary>
    private Caller? _user;

    public Caller? Caller => caller;

    public bool IsUsedUp => _requests >= MostRequests;

    /// <returns>Whether the request was sent.</returns>
    public async Task<bool> AskAsync(WatchRequest request, EtcdState state)
    {
        // etcd 3.4 always answers a request for progress, and 3.6 only if all watches have reached the present.
        var revision = state.Keys.Revision;
        if (request.ProgressRequest is not null && (_watches.Count == 0
            || _watches.Values.Any(watch => watch.IsCompacted || watch.Request.StartRevision > revision)))
        {
            return false;
        }

        _requests++;
        await write(request);
        var expected = request switch
        {
            { CreateRequest: { } create } => Create(create, state),
            { CancelRequest.WatchId: var id } when _watches.Remove(id) => new() { WatchId = id, Canceled = true },
            { ProgressRequest: not null } => new WatchResponse { WatchId = NoWatch },
            _ => null,
        };
        if (expected is not null)
            Mismatch.Check(Answer.Of(expected, revision), await ReadAsync(revision));
        return true;
    }

    /// <summary>Reads the cancellations of the watches that are not permitted any more.</summary>
    public async Task ReadDenialsAsync(EtcdState state)
    {
        // Turning authentication off ends all tokens, and with them the login of an open stream.
        if (!state.Accounts.IsEnabled)
            _user = null;
        var reason = $"rpc error: code = PermissionDenied desc = {EtcdError.PermissionDenied.Text}";
        foreach (var (id, watch) in _watches.ToList())
        {
            if (watch.IsCompacted || Permissions.Refusal(state, _user, watch.Request) is null)
                continue;
            _watches.Remove(id);
            var end = new WatchResponse { WatchId = id, Canceled = true, CancelReason = reason };
            Mismatch.Check(Answer.Of(end, 0), await ReadAsync(state.Keys.Revision));
        }
    }

    /// <summary>Reads the events up to the present.</summary>
    public async Task CatchUpAsync(KeySpace keys, Func<KeySpace, KeySpace> watched)
    {
        var seen = watched(keys);
        var due = new Dictionary<long, Queue<Event>>();
        foreach (var (id, watch) in _watches.Where(each => !each.Value.IsCompacted))
        {
            if (watch.Next < keys.Compacted)
            {
                (watch.IsCompacted, watch.MayLag) = (true, false);
                var end = new WatchResponse { WatchId = id, Canceled = true, CompactRevision = keys.Compacted };
                Mismatch.Check(Answer.Of(end, 0), await ReadAsync(keys.Revision));
                continue;
            }

            var events = new Queue<Event>();
            for (; watch.Next <= keys.Revision; watch.Next++)
                Watches.EventsAt(seen, watch.Request, watch.Next).ToList().ForEach(events.Enqueue);
            if (events.Count > 0)
                (due[id], watch.MayLag) = (events, false);
        }

        while (due.Count > 0)
        {
            var actual = await ReadAsync(keys.Revision);
            if (actual.Response is not WatchResponse batch || !due.TryGetValue(batch.WatchId, out var events))
                throw Mismatch.Of($"events for the watches {string.Join(", ", due.Keys)}", actual);

            Mismatch.Check(TakeBatch(batch, events, keys.Revision), actual);
            if (events.Count == 0)
                due.Remove(batch.WatchId);
        }
    }

    /// <summary>
    /// Cancels the watches from the past that have had no event. Nothing shows whether they have reached the present,
    /// so a compaction might end them or not.
    /// </summary>
    public async Task CancelSilentReplaysAsync(EtcdState state)
    {
        foreach (var id in _watches.Where(each => each.Value.MayLag).Select(each => each.Key).ToList())
            await AskAsync(new WatchRequest { CancelRequest = new() { WatchId = id } }, state);
    }

    /// <summary>Sends a request that is refused. An unexpected response would come before the refusal.</summary>
    public async Task FinishAsync(EtcdState state)
    {
        var (a, b) = (ByteString.CopyFromUtf8("a"), ByteString.CopyFromUtf8("b"));
        await write(new WatchRequest { CreateRequest = new() { Key = b, RangeEnd = a } });
        if (await ReadAsync(state.Keys.Revision) is { Response: not WatchResponse { Created: true } } actual)
            throw Mismatch.Of("no further response", actual);
    }

    public ValueTask DisposeAsync() => close();

    /// <summary>The response that has about as many events as the server's: whole revisions, or a fragment.</summary>
    private Answer TakeBatch(WatchResponse actual, Queue<Event> events, long revision)
    {
        var expected = new WatchResponse
        {
            WatchId = actual.WatchId,
            Fragment = actual.Fragment && _watches[actual.WatchId].Request.Fragment
                && events.Count > actual.Events.Count,
        };
        do
            expected.Events.Add(events.Dequeue());
        while (events.TryPeek(out var next) && (expected.Events.Count < actual.Events.Count
            || (!expected.Fragment && next.Kv.ModRevision == expected.Events[^1].Kv.ModRevision)));

        // While more is to come, the header may have any revision from the last event's on.
        return Answer.Of(expected, events.Count == 0 ? revision
            : Math.Clamp(actual.Header.Revision, expected.Events[^1].Kv.ModRevision, revision));
    }

    private WatchResponse Create(WatchCreateRequest request, EtcdState state)
    {
        if (caller is not null && state.Accounts.IsEnabled && state.Accounts.Knows(caller))
            _user = new Caller(caller.User);
        var refusal = EtcdModel.RefusalOfWatch(state, caller, request);
        if (request.WatchId != 0 && _watches.ContainsKey(request.WatchId))
            refusal ??= "mvcc: duplicate watch ID provided on the WatchStream";
        if (refusal is not null)
            return new WatchResponse { WatchId = NoWatch, Created = true, Canceled = true, CancelReason = refusal };

        var id = request.WatchId;
        if (id == 0)
        {
            while (_watches.ContainsKey(_nextId))
                _nextId++;
            id = _nextId++;
        }

        if (request.ProgressNotify)
            _asksForProgress.Add(id);
        _watches[id] = new Watch(request)
        {
            Next = request.StartRevision == 0 ? state.Keys.Revision + 1 : request.StartRevision,
            MayLag = request.StartRevision > 0 && request.StartRevision <= state.Keys.Revision,
        };
        return new WatchResponse { WatchId = id, Created = true };
    }

    /// <summary>Reads a response. It passes over the progress that a watch may get at any time if it asks.</summary>
    private async Task<Answer> ReadAsync(long revision)
    {
        while (true)
        {
            var answer = await read().WaitAsync(Connection.Deadline);
            if (answer.Response is not WatchResponse { Created: false, Canceled: false, Events: [] } progress
                || progress.WatchId == NoWatch || !_asksForProgress.Contains(progress.WatchId)
                || progress.Header.Revision > revision)
            {
                return answer;
            }
        }
    }

    private sealed record Watch(WatchCreateRequest Request)
    {
        /// <summary>The first revision whose events have not been read.</summary>
        public long Next { get; set; }

        /// <summary>Whether the server may still be reading the past for this watch.</summary>
        public bool MayLag { get; set; }

        /// <summary>Whether the server has ended the watch. Its id stays in use until the client cancels it.</summary>
        public bool IsCompacted { get; set; }
    }
}
