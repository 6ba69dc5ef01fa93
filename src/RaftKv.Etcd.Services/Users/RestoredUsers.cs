using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Etcd.Users;

/// <summary>The users in a store that was read from a backup, and that no cluster runs yet.</summary>
internal static class RestoredUsers
{
    /// <returns>No users, if their value cannot be read.</returns>
    public static UserStore Of(KvStateMachine store) =>
        StoredUsers.Parse(store.Read(UserRules.Key).GetValueOrDefault().Span) ?? new UserStore();

    /// <summary>The users who should have a password, but no password matches what the backup has of it.</summary>
    public static IEnumerable<User> LockedOut(UserStore users) =>
        users.Users.Where(user => user.Password is { IsBcrypt: false, Salt.IsEmpty: true });

    /// <summary>Turns authentication off, and keeps the users and roles. Every member gets the same state.</summary>
    public static void DisableAuthentication(KvStateMachine store) =>
        StoredUsers.SetEnabled(store, Of(store), isEnabled: false);
}
