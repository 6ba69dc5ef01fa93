using RaftKv.Diagnostics;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Server;

namespace RaftKv.Sim.Checks;

/// <summary>
/// Checks a server at the moment at which it begins to build a state from the leader's snapshot. The oracle judges
/// what clients read meanwhile.
/// </summary>
internal sealed class InstallCheck(KvServer server)
{
    private KvState? _old;

    public void Start()
    {
        var snapshots = server.Replica.Snapshots;
        var store = server.StateMachine;
        if (snapshots.MakeRoom is not { } makeRoom)
            return;
        snapshots.MakeRoom = async () =>
        {
            _old = store.State;
            var before = InForce(store);
            await makeRoom();
            if (server.Replica.IsStopped)
                return;
            if (!_old.IsClosed || snapshots.IsSaving)
                throw Broken("a server knows its memory", "builds a second store beside its old one");
            if (InForce(store) != before)
                throw Broken("what a server believes is true", $"has replaced {before} by {InForce(store)}");
        };
    }

    /// <summary>Call it when the new state is complete.</summary>
    public void CheckReaders()
    {
        if (_old is { Pins.Count: > 0 })
            throw Broken("a server knows its memory", "readers still hold its old store");
        _old = null;
    }

    private InvariantViolationException Broken(string property, string problem) =>
        new(property, $"{server.Replica.Raft.Id} installs a snapshot, and {problem}");

    private static string InForce(KvStateMachine store) =>
        $"users {store.State.Store.Find(UserRules.Key)?.StateDigest:x}, {store.Alarms.Raised.Count} alarms, "
        + $"format {store.State.Format.Protocol}, revision {store.Revision} and {store.StateBytes} bytes";
}
