using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;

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
    private MemoryHold? _usesMemory;

    public UserDirectory(UserRules rules, Store store, OtherMembers members)
    {
        (_rules, _store, _members) = (rules, store, members);
        _uses = new TokenUses(store.Limits.TokenTtl);
        _usesMemory = new MemoryHold(store.Server.Node.Memory, MemoryUse.Users);
    }

    /// <summary>The users and roles as this member knows them. Do not change them.</summary>
    /// <exception cref="EtcdException">This member does not know them yet.</exception>
    public UserStore Current => _rules.Current
        // After "no leader", etcd's clients end their watches. After this error, they try again.
        ?? throw Failures.TimedOut();

    /// <summary>Waits until this member knows the users, as long as a request waits for the cluster.</summary>
    /// <exception cref="EtcdException">It has found no leader in that time.</exception>
    public async Task WaitUntilKnownAsync(CancellationToken cancellationToken)
    {
        var changed = new Signal();
        using var subscription = _rules.OnChange(changed.Set);
        using var timer = _store.Platform.Time.CreateTimer(
            _ => changed.Set(), null, _store.Limits.RequestTimeout, Timeout.InfiniteTimeSpan);
        await changed.WaitAsync(cancellationToken);
        if (_rules.Current is null)
            throw Failures.TimedOut();
    }

    /// <summary>Finds out what a caller may do.</summary>
    /// <returns><see langword="null"/>: everything, because authentication is off.</returns>
    /// <exception cref="EtcdException">The caller has not logged in, or the token is not valid any more.</exception>
    public Access? Find(Call call)
    {
        var users = Current;
        if (!users.Enabled)
            return null;
        var token = call.Token;
        if (string.IsNullOrEmpty(token) && _store.Limits.CertificatesLogIn
            && call.CertificateName is { Length: > 0 } certified)
            return _rules.AccessOf(certified) ?? new Access(users, new User { Name = certified });
        if (string.IsNullOrEmpty(token))
            throw EtcdException.Of(GrpcStatus.InvalidArgument, "user name is empty");
        var now = _store.Platform.Time.GetUtcNow();
        var isAlive = call.HasShownToken || _uses.IsAlive(token, now);
        var user = Tokens.Find(users, token, isAlive ? null : now) ?? throw Tokens.Invalid();
        call.HasShownToken = true;
        _uses.Add(token, now);
        _usesMemory?.Resize(_uses.Bytes);
        return _rules.AccessOf(user.Name) ?? throw Tokens.Invalid();
    }

    /// <summary>Removes the tokens from the account of memory.</summary>
    public void Dispose()
    {
        _usesMemory?.Dispose();
        _usesMemory = null;
    }

    /// <summary>Changes the users. Completes when all members that respond know the change.</summary>
    /// <param name="change">
    /// Makes the change and says whether there is one, or throws. It is called again if somebody else was faster.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The revision of the store.</returns>
    public async ValueTask<long> ChangeAsync(Func<UserStore, bool> change, CancellationToken cancellationToken)
    {
        while (true)
        {
            var read = await _store.ExecuteAsync(KvRequest.Get(UserRules.Key), cancellationToken);
            var before = read.Value;
            // The leader replaces an unreadable value within a second.
            var users = StoredUsers.Parse(before.GetValueOrDefault().Span) ?? throw Failures.TimedOut();
            var result = read;
            if (change(users))
            {
                var value = StoredUsers.NextValue(users, _store.Platform.Entropy);
                result = await _store.ExecuteAsync(
                    KvRequest.CompareAndSwap(UserRules.Key, before, value), cancellationToken);
                if (!result.Succeeded)
                    continue;
            }

            await _members.ReachAsync(result.Revision);
            return result.Revision;
        }
    }
}
