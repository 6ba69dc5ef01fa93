using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A snapshot has the users and roles of its revision.</summary>
internal sealed class SnapshotUsersFact(Exchange call, string users) : Fact(call, call.CalledTicks, call.EndedTicks)
{
    private readonly long _revision = call.Response!.Header.Revision;

    public override string Property => EtcdProperties.Snapshots;

    /// <returns>Null if the call has no snapshot, or one that <see cref="SnapshotCheck"/> refuses.</returns>
    public static SnapshotUsersFact? Of(Exchange call)
    {
        if (call.Response is not SnapshotResponse)
            return null;
        try
        {
            using var image = new SnapshotImage(SnapshotCheck.BytesOf(call));
            return new SnapshotUsersFact(call, Describe(RestoredModel.AccountsOf(image.Restore())));
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public override EtcdState? Apply(Instant instant) =>
        _revision <= instant.Revision && Expected(instant) == users ? instant.State : null;

    public override string Contradiction(Instant instant) =>
        $"gets a snapshot of revision {_revision} with {users}, but etcd has {Expected(instant)}";

    private static string Join<T>(IEnumerable<T> items) =>
        $"[{string.Join(' ', items.Select(item => $"{item}").Order(StringComparer.Ordinal))}]";

    public static string Describe(Accounts accounts)
    {
        var users = Join(accounts.Users.Select(user => (user.Key, user.Value.TakesPassword, Join(user.Value.Roles))));
        var roles = Join(accounts.Roles.Select(role => (role.Key, Join(role.Value.Select(CallText.Of)))));
        return $"authentication {(accounts.IsEnabled ? "on" : "off")}, the users {users} and the roles {roles}";
    }

    private string Expected(Instant instant) =>
        Describe(instant.Since(Math.Min(_revision, instant.Revision)).Last().Accounts);
}
