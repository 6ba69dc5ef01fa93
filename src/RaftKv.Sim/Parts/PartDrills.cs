using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Runs single parts of the product in drawn surroundings. In a cluster under faults, almost any delay, retry or
/// refusal can be right. Here the drill knows all causes, so it can say what must follow.
/// </summary>
internal static class PartDrills
{
    private static readonly TimeSpan _patience = TimeSpan.FromDays(1);

    public static void Run(SimWorld world, SeedConfiguration seed)
    {
        if (world.Failure is not null)
            return;
        foreach (var host in world.Nodes)
            host.Crash(isPowerLoss: false);
        OptionRanges.Check(world);
        new ConnectionDrill(world).Run();
        foreach (var host in world.Nodes)
            host.Crash(isPowerLoss: false);

        Run(world, "retries", "a Clerk retries as its options say", RetryDrill.RunAsync);
        Run(world, "sessions", "a Clerk keeps its sessions and leases", rig => new SessionDrill(rig).RunAsync());
        Run(world, "dialler", "a dialler keeps its limits", rig => new DiallerDrill(rig).RunAsync());
        Run(world, "reports", ServerReports.Property, rig => new ReportDrill(rig).RunAsync());
        Run(world, "memory", "a server knows its memory", rig => new MemoryDrill(rig).RunAsync());
        Run(world, "chores", "a server works when it must, and only then", rig => new ChoreDrill(rig).RunAsync());
        Run(world, "releases", "members of different releases agree", rig => new ReleaseDrill(rig).RunAsync());
        Run(world, "leaders", "nothing waits in vain", rig => new LeaderDrill(rig).RunAsync());
        Run(world, "space", "a server knows its memory", rig => new SpaceDrill(rig).RunAsync());
        Run(world, "etcd", "a calm member answers as etcd does", rig => new EtcdLab(rig).RunAsync(seed));
        Run(world, "formats", DamagedEncodings.Property, rig => new FormatDrill(rig).RunAsync());
        Run(world, "founders", "a member founds or joins when it may", rig => new FoundingDrill(rig).RunAsync());
        Run(world, "tools", "the operator's tools tell the truth", rig => new ToolDrill(rig).RunAsync());
        Run(world, "objects", "a stored object comes back the same", rig => new SerializerDrill(rig).RunAsync());
        Run(world, "groups", "the groups of a node are independent", rig => new GroupDrill(rig).RunAsync());
    }

    /// <summary>Runs one drill on a new host.</summary>
    public static void Run(SimWorld world, string name, string property, Func<Rig, Task> drill)
    {
        if (world.Failure is not null)
            return;
        var host = world.AddNode(name, _ => { });
        var step = TimeSpan.FromMicroseconds(50);
        host.DiskFaults.MeanLatency = step;
        world.Network.Link(host.Index, host.Index).Conditions = new() { LatencyLeast = step, JitterMean = step };
        var rig = new Rig(world, host, property);
        var hasEnded = false;
        world.Log?.Logged += rig.Lines.Add;
        host.Start();
        // It returns no task, so that an exception fails the seed.
        host.Post(async void () =>
        {
            await drill(rig);
            hasEnded = true;
        });
        if (!world.RunUntil(() => hasEnded, _patience))
            world.Fail(property, "the drill waits for ever");
        world.Log?.Logged -= rig.Lines.Add;
        host.Crash(isPowerLoss: false);
    }
}
