using System.CommandLine;
using System.Globalization;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary>Tells the operator who can log in to a cluster that is restored from a backup.</summary>
internal static class UsersInBackup
{
    private const string DisableFlag = "--disable-auth";

    public static Option<bool> DisableOption() => new(DisableFlag)
    {
        Description = "Turn authentication off in the new cluster, for when root cannot log in. Users and roles stay.",
    };

    /// <summary>Describes the users in one line, and adds one for each user who could not log in.</summary>
    public static IEnumerable<string> Describe(KvStateMachine store)
    {
        var users = RestoredUsers.Of(store);
        var state = users.Enabled ? "on" : "off";
        yield return string.Create(
            CultureInfo.InvariantCulture,
            $"  users     {users.Users.Count} users, {users.Roles.Count} roles, authentication is {state}");
        if (users.Enabled)
            yield return "A restore brings back the users and passwords of that time, also those deleted since.";

        var lockedOut = RestoredUsers.LockedOut(users).ToList();
        foreach (var name in lockedOut.Select(user => (KvKey)user.Name))
            yield return $"  warning   the user {name.Quoted()} cannot log in: the file lacks its password";
        if (lockedOut.Count == 0)
            yield break;
        if (users.Enabled && lockedOut.Any(user => user.Roles.Contains(Access.Root)))
            yield return $"If no other user has the role root, restore each member with {DisableFlag}. Then set the "
                + "passwords with `etcdctl user passwd`, and run `etcdctl auth enable`.";
        else
            yield return "After the restore, set these passwords with `etcdctl user passwd`.";
    }
}
