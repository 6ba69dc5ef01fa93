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
    private bool _areInLog;

    /// <summary>The users in the state. If they cannot be read, nobody has a permission.</summary>
    public UserStore Applied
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
    public bool MayBeEnabled => Applied.Enabled || AreInLog();

    private bool AreInLog()
    {
        var log = replica.Raft.Log;
        var known = log.Contains(_searched.Index, _searched.Term) ? _searched.Index : log.BaseIndex;
        for (var index = LogIndex.Max(known, replica.Applied).Next; index <= log.LastIndex && !_areInLog;)
        {
            _areInLog = log[index].Data.Span.IndexOf(UserRules.Key.Span) >= 0;
            index = index.Next;
        }

        _searched = new SnapshotId(log.LastIndex, log.LastTerm);
        return _areInLog;
    }
}
