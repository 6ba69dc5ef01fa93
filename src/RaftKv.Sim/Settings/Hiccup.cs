namespace RaftKv.Sim.Settings;

/// <summary>A fault after which no member is sick. Schedule files store these names.</summary>
internal enum Hiccup
{
    /// <summary>The links of one member deliver nothing for up to two seconds.</summary>
    SilentMember,

    /// <summary>The same for all links between the members.</summary>
    SilentLinks,

    /// <summary>The process of one member stands still for up to two seconds.</summary>
    Pause,

    /// <summary>Each member in turn stops in order, starts again, and needs a while to catch up.</summary>
    RollingRestart,

    /// <summary>All members stop in order, and start again.</summary>
    FullRestart,

    /// <summary>A follower applies its entries slowly, and the leader compacts what it lacks.</summary>
    SlowFollower,

    /// <summary>The same, because the follower's link is narrow. One message takes many election timeouts.</summary>
    NarrowFollower,

    /// <summary>All members apply nothing for some seconds.</summary>
    SlowMembers,

    /// <summary>No link between the members delivers anything for long. Only clients that retry outlast it.</summary>
    Outage,
}
