using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>
/// The users and roles as a value of the store. In old logs, any client could overwrite it, so they may contain
/// values that cannot be read.
/// </summary>
internal static class StoredUsers
{
    private const int SecretBytes = 32;

    /// <summary>Reads a value; <see langword="null"/> if it cannot be read.</summary>
    public static UserStore? Parse(ReadOnlySpan<byte> value)
    {
        try
        {
            return UserStore.Parser.ParseFrom(value);
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    /// <summary>Whether <see cref="NextValue"/> has made a value. Much else happens to be readable, too.</summary>
    public static bool IsValid(ReadOnlySpan<byte> value) => Parse(value) is { Revision: > 0, Secret.IsEmpty: false };

    /// <summary>Gives changed users their next revision, and encodes them.</summary>
    public static byte[] NextValue(UserStore users, IEntropy entropy)
    {
        if (users.Secret.IsEmpty)
            users.Secret = ByteString.CopyFrom([.. Enumerable.Range(0, SecretBytes / sizeof(ulong))
                .SelectMany(_ => BitConverter.GetBytes(entropy.NextUInt64()))]);
        users.Revision = Math.Max(users.Revision, 1) + 1;
        return users.ToByteArray();
    }

    /// <summary>Turns authentication on or off in a store that no cluster runs yet.</summary>
    public static void SetEnabled(KvStateMachine store, UserStore users, bool isEnabled)
    {
        if (users.Enabled == isEnabled)
            return;
        users.Enabled = isEnabled;
        var entry = store.State.Store.Find(UserRules.Key)!;
        var item = store.Query(KvRequest.Scan(KvScan.Of(UserRules.Key))).Page!.Items[0];
        store.State.Set(UserRules.Key, item with { Value = users.ToByteArray() }, entry.LastRecord);
    }

    /// <summary>Finds the last value that can be read; <see langword="null"/> if the history has lost it.</summary>
    public static UserStore? FindLastReadable(KvStateMachine store)
    {
        var range = KvScan.Of(UserRules.Key);
        while (store.Query(KvRequest.Scan(range)).Page is { } page)
        {
            if (page.Items is not [var item])
                return new UserStore();
            if (Parse(item.Value.Span) is { } users)
                return users;
            if (item.Version == 1)
                return new UserStore();
            if (item.ModRevision <= 1)
                break;
            range = range with { Revision = item.ModRevision - 1 };
        }

        return null;
    }
}
