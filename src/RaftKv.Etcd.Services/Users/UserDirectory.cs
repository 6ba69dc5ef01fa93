using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Etcd.Users;

/// <summary>
/// Finds out who a caller is, and changes the users and roles.
/// </summary>
internal sealed class UserDirectory : IDisposable
{
    private readonly UserRules _rules;
    private readonly Store _store;
    private readonly OtherMembers _members;
    private readonly TokenUses _uses;

    // The first change runs, and the others wait. Each encodes all users, and only one of several swaps could succeed.
    private readonly LinkedList<Signal> _changes = [];
    private MemoryHold? _usesMemory;

    public UserDirectory(UserRules rules, Store store, OtherMembers members)
    {
        (_rules, _store, _members) = (rules, store, members);
        _uses = new TokenUses(store.Limits.TokenTtl);
        _usesMemory = new MemoryHold(store.Node.Memory, MemoryUse.Users);
    }

    /// <summary>The users and roles as this member knows them. Do not change them.</summary>
    /// <exception cref="EtcdException">This member does not know them yet.</exception>
    public UserStore Current => _rules.Current
        // After "no leader", etcd's clients end their watches. After this error, they try again.
        ?? throw Failures.TimedOut();

    /// <summary>The number of changes that run or wait.</summary>
    public int Changes => _changes.Count;

    /// <summary>A present user; <see langword="null"/> if there is no such user.</summary>
    public User? UserOf(string name) => _rules.AccessOf(name)?.User;

    /// <inheritdoc cref="UserRules.RoleOf"/>
    public Role? RoleOf(string name) => _rules.RoleOf(name);

    /// <summary>Waits until this member knows the users, as long as a request waits for the cluster.</summary>
    /// <exception cref="EtcdException">It has found no leader in that time.</exception>
    public async Task WaitUntilKnownAsync(CancellationToken cancellationToken)
    {
        var changed = new Signal();
        using var subscription = _rules.OnChange(changed.Set);
        await WaitAsync(changed, cancellationToken);
        if (_rules.Current is null)
            throw Failures.TimedOut();
    }

    /// <summary>Finds out what a caller may do.</summary>
    /// <returns><see langword="null"/>: everything, because authentication is off.</returns>
    /// <exception cref="EtcdException">The caller has not logged in, or the token is not valid any more.</exception>
    public Access? Find(Call call)
    {
        if (!Current.Enabled)
            return null;
        var token = call.Token;
        if (string.IsNullOrEmpty(token) && _store.Limits.CertificatesLogIn
            && call.CertificateName is { Length: > 0 } certified)
            return _rules.AccessOf(certified)
                ?? new Access(new User { Name = certified }, roles: []) { Exists = false };
        if (string.IsNullOrEmpty(token))
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "user name is empty");
        var now = _store.Platform.Time.GetUtcNow();
        var isAlive = call.TokenCheckedAt != 0 || _uses.IsAlive(token, now);
        var name = call.TokenCheckedAt == _rules.Version
            ? call.User
            : Tokens.Find(Current, UserOf, token, isAlive ? null : now)?.Name;
        var access = _rules.AccessOf(name) ?? throw Tokens.Invalid();
        call.TokenCheckedAt = _rules.Version;
        if (!_store.Limits.TokensHaveFixedLife)
            _uses.Add(token, now);
        _usesMemory?.Resize(_uses.Bytes);
        return access;
    }

    /// <summary>Removes the tokens from the account of memory.</summary>
    public void Dispose()
    {
        _usesMemory?.Dispose();
        _usesMemory = null;
    }

    /// <summary>Changes the users. Completes when all members that respond know the change.</summary>
    /// <param name="change">
    /// Makes the change and says whether there is one, or throws. It is called again if another member was faster.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The revision of the store.</returns>
    public async ValueTask<long> ChangeAsync(Func<UserStore, bool> change, CancellationToken cancellationToken)
    {
        // Without a leader, all changes fail here together, and not one after the other.
        await _store.Reads.PassBarrierAsync(cancellationToken);
        long revision;
        var node = _changes.AddLast(new Signal());
        try
        {
            if (node != _changes.First)
                await WaitAsync(node.Value, cancellationToken);
            if (node != _changes.First)
                throw Failures.TimedOut();
            revision = await SwapAsync(change, cancellationToken);
        }
        finally
        {
            _changes.Remove(node);
            _changes.First?.Value.Set();
        }

        // A member that does not respond must not hold up the next change.
        await _members.ReachAsync(revision);
        return revision;
    }

    /// <summary>Waits for a signal, but no longer than a request waits for the cluster.</summary>
    private async Task WaitAsync(Signal signal, CancellationToken cancellationToken)
    {
        using var timer = _store.Platform.Time.CreateTimer(
            _ => signal.Set(), null, _store.Limits.RequestTimeout, Timeout.InfiniteTimeSpan);
        await signal.WaitAsync(cancellationToken);
    }

    private async Task<long> SwapAsync(Func<UserStore, bool> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var read = await _store.ExecuteAsync(KvRequest.Get(UserRules.Key), cancellationToken);
            var before = read.Value;
            // The leader replaces an unreadable value within a second.
            var users = StoredUsers.Parse(before.GetValueOrDefault().Span) ?? throw Failures.TimedOut();
            if (!change(users))
                return read.Revision;
            var value = StoredUsers.NextValue(users, _store.Platform.Entropy);
            var swap = KvRequest.CompareAndSwap(UserRules.Key, before, value);
            if (await _store.ExecuteAsync(swap, cancellationToken) is { Succeeded: true } result)
                return result.Revision;
        }
    }
}
