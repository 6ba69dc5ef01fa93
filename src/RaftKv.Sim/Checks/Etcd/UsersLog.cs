using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// The users that each command of the log has stored. No watch reports them, so without this the search would try every
/// order of the changes whose outcome is unknown. It is not trusted: the model must make the same change.
/// </summary>
internal sealed class UsersLog
{
    private readonly Dictionary<long, string> _byRevision = [];

    public void Applied(KvRequest request, KvResult result)
    {
        if (request.Key == UserRules.Key && result.Succeeded && StoredUsers.Parse(request.Value.Span) is { } users)
            _byRevision[result.Revision] = Describe(RestoredModel.AccountsOf(users));
    }

    /// <summary>Whether a state has the users that the log has stored with its revision, if there are any.</summary>
    public bool Allows(EtcdState state) =>
        !_byRevision.TryGetValue(state.Keys.Revision, out var users) || users == Describe(state.Accounts);

    /// <summary>Describes the users of a revision; null if it has not changed them.</summary>
    public string? ChangeOf(long revision) => _byRevision.GetValueOrDefault(revision);

    private static string Describe(Accounts accounts)
    {
        var passwords = accounts.Users.Values.Where(user => user.TakesPassword).Select(user => user.Password);
        return $"{SnapshotUsersFact.Describe(accounts)}, with the passwords [{string.Join(' ', passwords)}]";
    }
}
