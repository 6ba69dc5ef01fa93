using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>The changes of one key that a watch has to get: each once, in order, and in time.</summary>
internal sealed class AwaitedChanges(SimWorld world, AvailabilityCheck check, string watch)
{
    private readonly Queue<(long Revision, Action End)> _awaited = [];
    private long _version;
    private long _revision;

    /// <summary>Notes a change that its writer knows to be committed.</summary>
    public void Committed(long revision)
    {
        if (revision > _revision)
            _awaited.Enqueue((revision, check.Begin($"the event of revision {revision} for {watch}")));
    }

    /// <summary>Notes an event of the watch.</summary>
    public void Received(long revision, long version)
    {
        if (version != _version + 1)
            world.Fail(Checks.Etcd.EtcdProperties.Events, $"{watch} gets version {version} after {_version}");
        _version = version;
        _revision = revision;
        while (_awaited.TryPeek(out var next) && next.Revision <= revision)
            _awaited.Dequeue().End();
    }
}
