using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Scheduling;
using Role = RaftKv.Etcd.Protocol.Role;

namespace RaftKv.Server;

/// <summary>
/// The users and roles as this member knows them. They are one value of the replicated store, behind a key that clients
/// cannot write.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal sealed partial class UserRules
{
    /// <summary>The key.</summary>
    public static readonly KvKey Key = new("\0raftkv/users"u8);

    private static readonly TimeSpan _shortestPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan _repairPause = TimeSpan.FromSeconds(1);

    private readonly Replica<KvResult> _replica;
    private readonly TurnBudget _turns;
    private readonly Func<KvCommand, ValueTask<KvReply>> _execute;
    private readonly MemoryHold _memory;
    private readonly NodePlatform _platform;
    private readonly Dictionary<string, Access> _byName = [];
    private readonly LinkedList<Action> _listeners = [];
    private Dictionary<string, Role> _roles = [];
    private byte[] _bytes = [];
    private UserStore? _current;
    private CancellationTokenSource _tokens = new();

    /// <summary>Reads the users, and again whenever they change. Call it on the node's loop.</summary>
    /// <param name="replica">This member's replica.</param>
    /// <param name="machine">Its store.</param>
    /// <param name="execute">Executes a command on this member.</param>
    /// <param name="memory">Counts the decoded users.</param>
    /// <param name="platform">The node's platform.</param>
    public UserRules(
        Replica<KvResult> replica, KvStateMachine machine, Func<KvCommand, ValueTask<KvReply>> execute,
        MemoryHold memory, NodePlatform platform)
    {
        _replica = replica;
        _turns = machine.Turns;
        _execute = execute;
        _memory = memory;
        _platform = platform;
        machine.Applied += (_, command, _) =>
        {
            var request = command.Request;
            var mayChange = request.Key == Key || request.Transaction is not null
                || request.Operation == KvOperation.DeleteRange;
            if (mayChange && _current is not null && !IsUnchanged(machine))
                Read(machine);
        };
        machine.Restored += () =>
        {
            if (_current is not null)
                Read(machine);
        };
        // The parser is loaded while the process can still open files.
        _ = UserStore.Parser.ParseFrom(_bytes);
        replica.Background.Run(stopping => BeginAsync(machine, stopping));
    }

    /// <summary>
    /// The users and roles; <see langword="null"/> until this member has applied what was committed when it started.
    /// Before that, a user who has no permission any more could still have one here. Do not change them.
    /// </summary>
    public UserStore? Current => _current;

    /// <summary>Whether this member has lost its files before it learned the users.</summary>
    public bool StayUnknown => _current is null && _replica.Raft.IsWithdrawn;

    /// <summary>Counts the changes of <see cref="Current"/>. It is 0 while the users are unknown.</summary>
    public int Version { get; private set; }

    /// <summary>The <see cref="Version"/> that has brought the present secret. All earlier tokens have ended.</summary>
    public int SecretVersion { get; private set; }

    /// <summary>Cancelled when root replaces the secret that signs the present tokens.</summary>
    public CancellationToken TokensEnded => _tokens.Token;

    /// <summary>
    /// Calls a listener soon after each change of <see cref="Current"/> that happens before the result is disposed.
    /// Later entries may be applied first.
    /// </summary>
    public IDisposable OnChange(Action listener) => new Subscription(_listeners.AddLast(listener));

    /// <summary>The present permissions of a user; <see langword="null"/> if there is no such user.</summary>
    public Access? AccessOf(string? name) => name is null ? null : _byName.GetValueOrDefault(name);

    /// <summary>A present role; <see langword="null"/> if there is no such role.</summary>
    public Role? RoleOf(string name) => _roles.GetValueOrDefault(name);

    private static KvCommand Command(KvRequest request, ClientId client = default) =>
        new(request, client, new RequestId(1), new RequestId(1));

    /// <summary>Spares each transaction the comparison of all users.</summary>
    private static bool IsUnchanged(KvStateMachine machine) =>
        machine.State.Store.Find(Key)?.ModRevision is > 0 and var revision && revision < machine.Revision;

    private async Task BeginAsync(KvStateMachine machine, CancellationToken stopping)
    {
        // A node may wait for hours to be added.
        var heartbeat = _replica.Raft.Options.HeartbeatInterval;
        var pause = new TimeSpan(Math.Max(_shortestPause.Ticks, heartbeat.Ticks / 5));
        while (!_replica.IsStopped
            && (!_replica.Raft.ExpectsLeader || (await _replica.ReadAsync()).Status != ReadStatus.Ready))
            await Task.Delay(pause, _platform.Time, stopping);
        if (!_replica.IsStopped)
            Read(machine);
    }

    private void Read(KvStateMachine machine)
    {
        var bytes = machine.Read(Key) ?? default;
        if (_current is not null && bytes.Span.SequenceEqual(_bytes))
            return;
        _bytes = bytes.ToArray();
        var before = _current;
        _current = StoredUsers.Parse(_bytes) ?? InsteadOfUnreadable(machine);
        if (before is { Enabled: true } && _current.Enabled && before.Secret != _current.Secret)
            EndTokens();
        Version++;
        if (before?.Secret != _current.Secret)
            SecretVersion = Version;
        _memory.Resize(_bytes.Length + UserMemory.Of(_current));
        IndexByName(_current);
        TellListeners();
    }

    private void IndexByName(UserStore users)
    {
        // A call in progress may still use the earlier roles.
        _roles = new(users.Roles.Count);
        foreach (var role in users.Roles)
            _roles.TryAdd(role.Name, role);
        _byName.Clear();
        var charge = Charge;
        foreach (var user in users.Users)
            _byName.TryAdd(user.Name, new Access(user, _roles, charge));
    }

    private void Charge(KvScan[] ranges)
    {
        // The list cannot be divided, so a long one just ends its slice.
        _turns.Add(Math.Min(ranges.Length, _turns.SliceWork));
        // The hold of a server that has stopped stays empty.
        if (_memory.Bytes > 0)
            _memory.Resize(_memory.Bytes + UserMemory.Of(ranges));
    }

    /// <summary>Each open stream of watches is a listener, so they take several turns.</summary>
    private async void TellListeners()
    {
        const int ListenerWork = 12;
        var share = _turns.Watches;
        foreach (var listener in _listeners.ToArray())
        {
            if (!share.HasBudget)
                await share.WaitAsync();
            listener();
            share.Spend(ListenerWork);
        }
    }

    private void EndTokens()
    {
        var ended = _tokens;
        _tokens = new CancellationTokenSource();
        LogTokensEnded(_platform.Logging.CreateLogger(AuditLog.Category));
        // The calls must not go on in the middle of the entry that is being applied.
        _platform.Loop.Post(_ => ended.Cancel(), null);
    }

    /// <summary>Keeps the earlier users in force. If they are unknown, nobody has any permission.</summary>
    private UserStore InsteadOfUnreadable(KvStateMachine machine)
    {
        var log = _platform.Logging.CreateLogger("RaftKv.Etcd");
        if (StoredUsers.FindLastReadable(machine) is not { } earlier)
        {
            LogLost(log);
            return new UserStore { Enabled = true };
        }

        LogOverwritten(log);
        RepairAsync(_bytes, earlier);
        return earlier;
    }

    /// <summary>Lets the leader write the earlier users back, because the history forgets them one day.</summary>
    private async void RepairAsync(byte[] unreadable, UserStore earlier)
    {
        while (true)
        {
            await Task.Delay(_repairPause, _platform.Time);
            if (_replica.IsStopped || _bytes != unreadable)
                return;
            if ((await _execute(Command(KvRequest.OpenSession))).Result.Session is not { } session)
                continue;
            var value = StoredUsers.NextValue(earlier.Clone(), _platform.Entropy);
            var swap = KvRequest.CompareAndSwap(Key, unreadable, value);
            await _execute(Command(swap, session.Client));
        }
    }

    [LoggerMessage(LogLevel.Information, "all tokens have ended, because their secret was replaced")]
    private static partial void LogTokensEnded(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "a client has overwritten the users with other data; the earlier users stay")]
    private static partial void LogOverwritten(ILogger logger);

    [LoggerMessage(
        LogLevel.Error,
        "a client has overwritten the users with other data, so nobody has any permission. Restore a backup, or "
        + "delete the key '\\0raftkv/users' with a node's certificate, which turns authentication off")]
    private static partial void LogLost(ILogger logger);

    private sealed class Subscription(LinkedListNode<Action> listener) : IDisposable
    {
        public void Dispose() => listener.List?.Remove(listener);
    }
}
