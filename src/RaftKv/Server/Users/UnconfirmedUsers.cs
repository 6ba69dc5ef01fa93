using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// The users in a member's own data, for the time before a leader has confirmed that this data is current. A cluster
/// without users must serve then, and one with users must not be open.
/// </summary>
internal sealed class UnconfirmedUsers(Replica<KvResult> replica, KvStateMachine machine)
{
    private (long Revision, UserStore Users)? _applied;
    private SnapshotId _searched;
    private UserStore? _logged;
    private bool _isEnabledInLog;

    /// <summary>The users in the state. If they cannot be read, nobody has a permission.</summary>
    private UserStore Applied
    {
        get
        {
            var revision = machine.State.Store.Find(UserRules.Key)?.ModRevision ?? -1;
            if (_applied?.Revision != revision)
            {
                var value = revision < 0 ? default : machine.Read(UserRules.Key).GetValueOrDefault();
                _applied = (revision, StoredUsers.Parse(value.Span) ?? new UserStore { Enabled = true });
            }

            return _applied.Value.Users;
        }
    }

    /// <summary>Whether authentication is on in the state, or an entry that is not applied may turn it on.</summary>
    public bool MayBeEnabled
    {
        get
        {
            SearchLog();
            return Applied.Enabled || _isEnabledInLog;
        }
    }

    /// <summary>The users in the log or those in the state, whichever are newer.</summary>
    public UserStore Newest
    {
        get
        {
            SearchLog();
            return _logged?.Revision > Applied.Revision ? _logged : Applied;
        }
    }

    private void SearchLog()
    {
        var log = replica.Raft.Log;
        var known = log.Contains(_searched.Index, _searched.Term) ? _searched.Index : log.BaseIndex;
        for (var index = LogIndex.Max(known, replica.Applied).Next; index <= log.LastIndex; index = index.Next)
        {
            if (log[index].Data.Span.IndexOf(UserRules.Key.Span) < 0)
                continue;
            var users = UsersIn(log[index]);
            _logged = users ?? _logged;
            _isEnabledInLog |= users is not { Enabled: false };
        }

        _searched = new SnapshotId(log.LastIndex, log.LastTerm);
    }

    /// <returns><see langword="null"/> if the entry is no plain change of the users.</returns>
    private UserStore? UsersIn(LogEntry entry) =>
        entry.Kind == EntryKind.Command && machine.WhyUnreadable(entry.Data) is null
        && KvCommandCodec.Decode(entry.Data) is { Operation: KvOperation.CompareAndSwap } swap
        && swap.Key == UserRules.Key
            ? StoredUsers.Parse(swap.Request.Value.Span)
            : null;
}
