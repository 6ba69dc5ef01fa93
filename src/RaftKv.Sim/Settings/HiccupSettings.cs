using RaftKv.Sim.World;
using static RaftKv.Sim.Settings.Swarm;

namespace RaftKv.Sim.Settings;

/// <summary>The last phase of a seed, in which a new cluster has a fault that must cost its clients nothing.</summary>
internal sealed record HiccupSettings
{
    public required Hiccup Fault { get; init; }

    /// <summary>The election timeout of the new cluster.</summary>
    public required TimeSpan MemberTimeout { get; init; }

    /// <summary>Whether the first member leads. A fault of one member hits that one.</summary>
    public bool HitsLeader { get; init; }

    /// <summary>The timeouts are the defaults of <c>serve</c> and of etcd's flags.</summary>
    public static HiccupSettings Draw(IDecisions choose)
    {
        var fault = Pick(choose, "hiccup", Enum.GetValues<Hiccup>());
        return new HiccupSettings
        {
            Fault = fault,
            MemberTimeout = TimeSpan.FromMilliseconds(Pick(choose, "timeout of the hiccup", 300, 1000)),
            HitsLeader = Often(choose, "hiccup of the leader") && !IsLag(fault),
        };
    }

    public static bool IsLag(Hiccup fault) => fault is Hiccup.SlowFollower or Hiccup.NarrowFollower;
}
