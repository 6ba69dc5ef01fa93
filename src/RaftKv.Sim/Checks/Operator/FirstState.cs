using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Checks;

/// <summary>The state with which a group must begin after a restore or a recovery.</summary>
internal sealed class FirstState
{
    private readonly LogStep? _source;
    private readonly long? _bump;
    private readonly string[] _content;
    private readonly long _revision;
    private readonly long _oldest;
    private readonly NodeId _highestId;

    /// <param name="source">The last step that the backup or the survivors have.</param>
    /// <param name="sizes">The sizes of the seed.</param>
    /// <param name="bump">How far the revision moves ahead; null: the first leader moves it.</param>
    /// <param name="highestId">The highest id that the old group has used.</param>
    public FirstState(LogStep? source, Sizes sizes, long? bump, NodeId highestId)
    {
        var store = LogStep.Replay(source, sizes);
        if (bump != 0)
            store.Apply(default, new KvCommand(KvRequest.BeginHistory, default, new RequestId(1), new RequestId(1)));
        (_content, _revision, _highestId) = (LogStep.Describe(store), store.Revision + (bump ?? 0), highestId);
        _oldest = bump != 0 ? _revision : store.OldestRevision;
        (_source, _bump) = (source, bump);
    }

    /// <summary>Whether the revision may be higher, because the group's data was lost.</summary>
    public bool IsLost { get; init; }

    /// <summary>Whether the operator has copied the state as it is, as for a user's state machine.</summary>
    public bool IsUnchanged { get; set; }

    /// <summary>Checks a server that has not applied an entry of the new cluster.</summary>
    /// <returns>The step that leads to its state.</returns>
    public LogStep Check(string name, KvServer server)
    {
        var (store, members) = (server.StateMachine, server.Replica.Raft.Configuration);
        var content = LogStep.Describe(store);
        if (!content.SequenceEqual(_content))
        {
            throw Promise.Restore.Broken(
                $"{name} begins with {content.Except(_content).FirstOrDefault() ?? "nothing"} instead of "
                + (_content.Except(content).FirstOrDefault() ?? "nothing"));
        }

        Promise.Revisions.Require(
            store.Revision == _revision || (IsLost && store.Revision > _revision),
            $"{name} begins at revision {store.Revision} instead of {_revision}");
        Promise.Watch.Require(
            IsLost || store.OldestRevision == _oldest,
            $"the history of {name} begins at revision {store.OldestRevision} instead of {_oldest}");
        Promise.Restore.Require(
            members.HighestId >= _highestId && members.IsRestored,
            $"{name} begins with the highest id {members.HighestId} and fingerprint {members.Founding:x}, but the "
            + $"old cluster has used {_highestId}");
        return IsUnchanged && _source is not null
            ? _source
            : new LogStep(new LogStep(_source, null, store.Revision - _revision), null, _bump);
    }
}
