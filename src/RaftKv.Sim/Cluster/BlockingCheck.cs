using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>The loop of a running node must not wait for moved values, whether its disk hangs or not.</summary>
internal static class BlockingCheck
{
    public const string Property = "the event loop never waits for a disk";

    /// <summary>Judges a call that blocks. faults.md names those that may.</summary>
    public static void Judge(SimWorld world, Machine machine, string verb)
    {
        if (Inspection.IsRunning || machine is not { Node: not null, Host.Platform.Loop.IsCurrent: true })
            return;
        var running = KnownCluster.ServersOf(machine).Where(server => !server.Replica.IsStopped).ToList();
        if (running.Count > 0 && running.TrueForAll(each => each.StateMachine.HasHistory && HasSoundUsers(each)))
            world.Fail(Property, $"the event loop of {machine.Address} {verb} a file with values");
    }

    /// <summary>Otherwise a client has overwritten them, and the member searches the history for them.</summary>
    private static bool HasSoundUsers(KvServer server) =>
        server.StateMachine.State.Store.Find(UserRules.Key) is not { } users
        || StoredUsers.Parse(users.LiveValue.Span) is not null;
}
