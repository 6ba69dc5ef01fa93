using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Compares one stream of watches with the changes of the model. A watch that resumes another one is a watch with a
/// start revision, so it needs no check of its own.
/// </summary>
/// <param name="call">The stream.</param>
/// <param name="keys">The last state of the model, which knows all changes.</param>
/// <param name="compactions">The calls of Compact that may have succeeded.</param>
/// <param name="fragmentBytes">The size that only a fragment with a single event may reach.</param>
/// <param name="mayBeRefused">Whether the seed has caused a shortage for the stream.</param>
internal sealed class WatchCheck(
    Exchange call, KeySpace keys, IReadOnlyList<Exchange> compactions, int fragmentBytes, bool mayBeRefused)
{
    private readonly Queue<WatchRequest> _asked = new(call.Requests.Select(request => (WatchRequest)request.Message));

    private readonly SortedDictionary<long, Watch> _watches = [];

    /// <summary>The watches that a compaction has ended. Their ids stay in use until the client cancels them.</summary>
    private readonly HashSet<long> _compacted = [];
    private Watch? _fragmented;
    private long _nowTicks;

    /// <returns>The first wrong response; null if there is none.</returns>
    public Finding? Run()
    {
        foreach (var (ticks, message) in call.Responses)
        {
            _nowTicks = ticks;
            if (Check((WatchResponse)message) is var (property, problem, watch))
            {
                var which = watch is null ? "" : $" for {CallText.Of(watch.Request)}";
                return new(ticks, property, $"{call.Name} gets {CallText.Of(message)}{which}, but {problem}");
            }
        }

        return call is { IsUnknown: false, IsRefused: false } && PermissionFact.RefusalIn(call.Error?.Text) is null
            ? new(call.EndedTicks, EtcdProperties.Cancellation, $"{call} ends: {call.Error?.Text ?? "no error"}")
            : null;
    }

    private Problem? Check(WatchResponse response)
    {
        if (response.Created)
            return Create(response);
        var meant = _watches.Where(each => response.WatchId == -1 || response.WatchId == each.Key);
        if (!response.Canceled && meant.FirstOrDefault(each => each.Value.Next < keys.FirstRevision).Value is { } old)
            return new(EtcdProperties.Events, "it needs changes from before the restore", old);
        if (response is { WatchId: -1, Events.Count: 0, Canceled: false })
            return _watches.Values.Select(watch => Progress(watch, response)).OfType<Problem>().FirstOrDefault();
        if (response is { Canceled: true, CompactRevision: 0 } && _compacted.Remove(response.WatchId))
            return null;
        if (!_watches.TryGetValue(response.WatchId, out var watch))
            return new(EtcdProperties.Events, "no watch has this id", null);
        if (_fragmented is not null && (watch != _fragmented || response.Events.Count == 0))
            return new(EtcdProperties.Events, "the rest of its fragments is missing", _fragmented);
        if (response.Canceled)
            return Cancel(watch, response);
        if (response.Events.Count > 0)
            return Events(watch, response);
        return watch.Request.ProgressNotify || IsLastProgress(watch, response)
            ? Progress(watch, response)
            : new(EtcdProperties.Progress, "it has not asked for progress, and needs none to resume", watch);
    }

    /// <summary>
    /// Whether the watch has had no event of that revision, could not resume without the report, and only the reports
    /// of others follow.
    /// </summary>
    private bool IsLastProgress(Watch watch, WatchResponse response) => response.Header.Revision > watch.LastEvent
        && (WasCompacted(revision => revision > watch.ResumesAt) || MayHaveMissedCompaction(watch))
        && call.Responses.Select(each => (WatchResponse)each.Message)
            .SkipWhile(each => !ReferenceEquals(each, response)).Skip(1)
            .All(later => later is { Events.Count: 0, Created: false, Canceled: false, WatchId: not -1 }
                && later.WatchId != response.WatchId);

    /// <summary>A member that sends a watch away without stopping cannot know what the others have compacted.</summary>
    private bool MayHaveMissedCompaction(Watch watch) => call.Error?.Text != "etcdserver: server stopped"
        && (watch.Request is { StartRevision: > 0, RangeEnd.IsEmpty: true } || WasCompacted(_ => true));

    private Problem? Create(WatchResponse response)
    {
        // A member answers the requests of a stream in their order.
        WatchRequest? asked;
        while (_asked.TryDequeue(out asked) && asked.CreateRequest is null)
        {
            if (asked.CancelRequest is { } cancel && _watches.TryGetValue(cancel.WatchId, out var cancelled))
                return new(EtcdProperties.Cancellation, "the earlier request to cancel it has no answer", cancelled);
        }

        if (asked?.CreateRequest is not { } request)
            return new(EtcdProperties.Events, "it has not asked for another watch", null);
        var watch = new Watch(request, request.StartRevision > 0 ? request.StartRevision : response.Header.Revision + 1)
        {
            IsCurrent = request.StartRevision == 0 || request.StartRevision > response.Header.Revision,
        };
        var refusal = EtcdModel.RefusalOfWatch(EtcdState.Empty, null, request)
            ?? (request.WatchId != 0 && (_watches.ContainsKey(request.WatchId) || _compacted.Contains(request.WatchId))
                ? "mvcc: duplicate watch ID provided on the WatchStream"
                : null);
        if (response.Canceled)
        {
            return response.CancelReason == refusal || PermissionFact.RefusalIn(response.CancelReason) is not null
                || mayBeRefused
                ? null
                : new(EtcdProperties.Cancellation, refusal is null ? "it is valid" : $"etcd says \"{refusal}\"", watch);
        }

        if (refusal is not null)
            return new(EtcdProperties.Events, $"etcd says \"{refusal}\"", watch);
        return (request.WatchId == 0 || request.WatchId == response.WatchId) && _watches.TryAdd(response.WatchId, watch)
            ? null
            : new(EtcdProperties.Events, "that is not its id, or another watch has it", watch);
    }

    private Problem? Events(Watch watch, WatchResponse response)
    {
        foreach (var actual in response.Events)
        {
            if (Peek(watch) is not { } expected || !actual.Kv.Equals(expected.Kv) || actual.Type != expected.Type)
                return Wrong($"the next change is {CallText.Of(watch.Due.Take(1))}, not {CallText.Of([actual])}");
            var mayLack = !watch.Request.PrevKv || WasCompacted(revision => revision >= actual.Kv.ModRevision);
            if (actual.PrevKv is null ? expected.PrevKv is not null && !mayLack
                : !watch.Request.PrevKv || !actual.PrevKv.Equals(expected.PrevKv))
                return Wrong($"the change is {CallText.Of([expected])}, not {CallText.Of([actual])}");
            watch.Due.Dequeue();
            watch.LastEvent = actual.Kv.ModRevision;
            watch.ResumesAt = watch.Next = actual.Kv.ModRevision + 1;
        }

        (_fragmented, watch.IsCurrent) = (response.Fragment ? watch : null, false);
        return response.Header.Revision < watch.Next - 1 ? Wrong("its header is older than its events")
            : response.Fragment && !watch.Request.Fragment ? Wrong("it has not asked for fragments")
            : !response.Fragment && watch.Due.Count > 0 ? Wrong($"the revision also has {CallText.Of(watch.Due)}")
            : watch.Request.Fragment && response.Events.Count > 1 && response.CalculateSize() > fragmentBytes
                ? Wrong($"a fragment has at most {fragmentBytes} bytes, not {response.CalculateSize()}")
            : null;

        Problem Wrong(string problem) => new(EtcdProperties.Events, problem, watch);
    }

    private Problem? Progress(Watch watch, WatchResponse response)
    {
        var revision = response.Header.Revision;
        if (revision < watch.Next - 1)
            return new(EtcdProperties.Progress, $"the client has everything up to revision {watch.Next - 1}", watch);
        if (Peek(watch) is { } missing && missing.Kv.ModRevision <= revision)
            return new(EtcdProperties.Progress, $"it has not got {CallText.Of([missing])}", watch);
        (watch.Next, watch.IsCurrent) = (revision + 1, true);
        watch.Due.Clear();
        watch.Read = revision;
        return null;
    }

    private Problem? Cancel(Watch watch, WatchResponse response)
    {
        _watches.Remove(response.WatchId);
        if (WatchPermissionFact.IsDenial(response))
            return null;
        var compacted = response.CompactRevision;
        if (compacted == 0)
        {
            return call.Requests.Exists(request => request.Ticks < _nowTicks
                && ((WatchRequest)request.Message).CancelRequest?.WatchId == response.WatchId)
                ? null
                : Wrong("the client has not asked for that");
        }

        _compacted.Add(response.WatchId);
        // A member without the memory for a revision ends the watch as if it had compacted that revision.
        if (mayBeRefused && compacted > watch.Next && compacted - 1 <= keys.Revision)
            return null;
        // A member that gets a snapshot does not know which changes it has skipped.
        var first = Watches.FirstKey(watch.Request);
        return !WasCompacted(revision => revision == compacted) ? Wrong("nobody has compacted that revision")
            : compacted <= watch.Next ? Wrong($"it only needs revision {watch.Next} and later ones")
            : watch.IsCurrent && call.Snapshots.Before == call.Snapshots.After
                && !Enumerable.Range(0, (int)(compacted - watch.Next)).SelectMany(at => keys.EventsAt(watch.Next + at))
                    .Any(change => KeySpace.Covers(first, watch.Request.RangeEnd, change.Kv.Key))
                ? Wrong($"it has waited since revision {watch.Next}, and nothing in its range has changed")
            : null;

        Problem Wrong(string problem) => new(EtcdProperties.Cancellation, problem, watch);
    }

    private bool WasCompacted(Func<long, bool> isAt) => compactions.Any(
        compaction => compaction.CalledTicks < _nowTicks && isAt(((CompactionRequest)compaction.Request).Revision));

    /// <summary>The next change that a watch must get; null if there is none.</summary>
    private Event? Peek(Watch watch)
    {
        while (watch.Due.Count == 0 && watch.Read < keys.Revision)
        {
            foreach (var change in Watches.EventsAt(keys.Compact(-1), watch.Request, ++watch.Read))
                watch.Due.Enqueue(change);
        }

        return watch.Due.TryPeek(out var next) ? next : null;
    }

    private sealed record Problem(string Property, string Text, Watch? Watch);

    private sealed class Watch(WatchCreateRequest request, long start)
    {
        public WatchCreateRequest Request => request;

        /// <summary>The client knows that it has all changes before this revision.</summary>
        public long Next { get; set; } = start;

        /// <summary>The revision of the last event, or the one before the start.</summary>
        public long LastEvent { get; set; } = start - 1;

        /// <summary>Where etcd's Go client would resume if it got no progress.</summary>
        public long ResumesAt { get; set; } = request.StartRevision > 0 ? start : start - 1;

        /// <summary>The missing changes of the revision <see cref="Read"/>.</summary>
        public Queue<Event> Due { get; } = [];

        public long Read { get; set; } = start - 1;

        /// <summary>Whether the member had no change for the watch when it last responded.</summary>
        public bool IsCurrent { get; set; }
    }
}
