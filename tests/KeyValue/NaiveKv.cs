using System.Text;
using RaftKv.CoreRigs;
using static RaftKv.CoreRigs.KvCommands;

namespace RaftKv.KeyValue.Tests;

/// <summary>A simple model of the store and its sessions.</summary>
internal sealed class NaiveKv(KvLimits limits)
{
    private readonly List<Session> _sessions = [];
    private readonly Dictionary<ulong, Session> _latest = [];
    private long _now;

    public Dictionary<KvKey, string> Values { get; private set; } = [];

    public int Revision { get; private set; }

    /// <summary>Applies a command and returns the result as text; see <see cref="KvResults"/>.</summary>
    public string Apply(long index, KvCommand command)
    {
        _now = Math.Max(_now, command.TimeMs);
        _sessions.RemoveAll(session => session.LastUseMs + limits.SessionTimeout.TotalMilliseconds < _now);
        if (command.Request.IsReadOnly)
            return Run(command.Request);
        if (command.Operation == KvOperation.OpenSession)
        {
            if (_sessions.Count == limits.MaxSessions)
            {
                var idle = _sessions
                    .Where(session => session.LastUseMs + (limits.SessionTimeout.TotalMilliseconds / 2) < _now)
                    .OrderBy(session => session.Results.Keys.Any(request => request >= session.First))
                    .ThenBy(session => session.LastUse).FirstOrDefault();
                if (idle is null)
                    return $"Busy {Revision}";
                _sessions.Remove(idle);
            }

            var opened = new Session { Client = command.ClientId.Value, LastUse = index, LastUseMs = _now };
            _sessions.Add(_latest[opened.Client] = opened);
            return $"Ok {Revision}";
        }

        // The client uses its latest session.
        var session = _sessions.FindLast(session => session.Client == command.ClientId.Value);
        if (session != _latest.GetValueOrDefault(command.ClientId.Value))
            session = null;
        if (command.Operation == KvOperation.CloseSession)
        {
            if (session is not null)
                _sessions.Remove(session);
            return $"Ok {Revision}";
        }

        if (session is null)
            return "Expired";
        (session.LastUse, session.LastUseMs) = (index, _now);
        session.First = Math.Max(session.First, command.FirstUnacknowledged.Value);
        if (command.Operation == KvOperation.KeepAlive)
            return $"Ok {Revision}";
        if (command.RequestId.Value < session.First)
            return "Expired";
        if (!session.Results.TryGetValue(command.RequestId.Value, out var result))
            session.Results.Add(command.RequestId.Value, result = Run(command.Request));
        return result;
    }

    private string Run(KvRequest request)
    {
        switch (request.Operation)
        {
            case KvOperation.Scan:
                return $"Ok {Revision} [{Scan(request.Range!)}]";
            case KvOperation.CompareAndSwap:
                return Holds(request.Key, request.Expected)
                    ? All([KvRequest.Put(request.Key, request.Value)], out _) ?? $"Ok {Revision} yes"
                    : $"Ok {Revision}{Shown(request.Key)}";
            case KvOperation.Transaction:
                var transaction = request.Transaction!;
                var holds = transaction.Compares.All(compare => Holds(compare.Key, compare.Expected));
                return All(holds ? transaction.Then : transaction.Else, out var results)
                    ?? $"Ok {Revision}{(holds ? " yes" : "")} ({string.Join(", ", results)})";
            default:
                return All([request], out var single) ?? single[0];
        }
    }

    private string? All(IReadOnlyList<KvRequest> operations, out List<string> results)
    {
        var before = new Dictionary<KvKey, string>(Values);
        List<Func<string>> told = [];
        var changed = false;
        foreach (var operation in operations)
        {
            var existed = Values.TryGetValue(operation.Key, out var value);
            changed |= operation.Operation is KvOperation.Put or KvOperation.Append
                || (existed && operation.Operation == KvOperation.Delete);
            if (operation.Operation == KvOperation.Put)
                Values[operation.Key] = Text(operation.Value)!;
            if (operation.Operation == KvOperation.Append)
                Values[operation.Key] = value + Text(operation.Value);
            if (operation.Operation == KvOperation.Delete)
                Values.Remove(operation.Key);
            told.Add(operation.Operation switch
            {
                KvOperation.Get => () => $"Ok {Revision}{(existed ? $" '{value}'" : "")}",
                KvOperation.Delete when existed => () => $"Ok {Revision} yes",
                _ => () => $"Ok {Revision}",
            });
            if (Values.Values.Any(each => Encoding.UTF8.GetByteCount(each) > limits.MaxValueBytes))
            {
                (Values, results) = (before, []);
                return $"Rejected {Revision}";
            }
        }

        Revision += changed ? 1 : 0;
        results = [.. told.Select(tell => tell())];
        return null;
    }

    private string Scan(KvScan range)
    {
        var keys = Values.Keys.Order().Where(key =>
            key.StartsWith(range.Prefix) && key >= range.From && (range.To is null || key < range.To)).ToList();
        var most = range.Limit > 0 ? range.Limit : limits.MaxScanItems;
        return string.Join(' ', keys.Take(most).Select(key => $"{key}={Values[key]}"))
            + (keys.Count > most ? $" next {keys[most]}" : "");
    }

    private bool Holds(KvKey key, ReadOnlyMemory<byte>? expected) => Values.GetValueOrDefault(key) == Text(expected);

    private string Shown(KvKey key) => Values.TryGetValue(key, out var value) ? $" '{value}'" : "";

    private sealed class Session
    {
        public required ulong Client { get; init; }

        public long LastUse { get; set; }

        public long LastUseMs { get; set; }

        public ulong First { get; set; } = 1;

        public Dictionary<ulong, string> Results { get; } = [];
    }
}
