namespace RaftKv.Torture.Drills;

/// <summary>One fault at one member. What it leaves broken stays so while the clients are judged.</summary>
/// <param name="Name">The fault, and whom it meets.</param>
/// <param name="FaultAsync">Brings about the fault, when the clients have begun.</param>
internal sealed record Drill(string Name, Func<DrillRun, Task> FaultAsync)
{
    /// <summary>Whether the victim leads when the clients begin.</summary>
    public bool MeetsLeader { get; init; }

    public Equipment Needs { get; init; }

    /// <summary>Runs just before etcd's clients begin.</summary>
    public Func<DrillRun, Task> PrepareAsync { get; init; } = _ => Task.CompletedTask;

    /// <summary>Whether that has made the victim sick, so that the clients must find another member.</summary>
    public bool BeginsSick { get; init; }

    /// <summary>Whether the counts hardly vary, so that a committed table can take the place of the controls.</summary>
    public bool IsSteady { get; init; }

    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The TTL of the short locks and leases, in seconds.</summary>
    public int ShortTtl { get; init; } = 8;

    /// <summary>The heap of each member of RaftKv, in MiB; 0: no limit.</summary>
    public int HeapMegabytes { get; init; }

    public Drill AtLeader(string name) => this with { Name = name, MeetsLeader = true, IsSteady = false };
}

/// <summary>The things that a fault needs beside the members' processes.</summary>
internal enum Equipment
{
    None,

    /// <summary><see cref="PeerLinks"/>. They hide that a port is closed, so other drills go without them.</summary>
    Links,

    /// <summary>A <see cref="LoopDisk"/> for the victim.</summary>
    Disk,

    /// <summary><see cref="DrillCertificates"/> for the client ports.</summary>
    Certificates,
}
