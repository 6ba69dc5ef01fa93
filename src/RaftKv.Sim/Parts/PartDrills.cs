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

        Run(world, nameof(RetryDrill), RetryDrill.RunAsync);
        Run(world, nameof(SessionDrill), rig => new SessionDrill(rig).RunAsync());
        Run(world, nameof(DiallerDrill), rig => new DiallerDrill(rig).RunAsync());
        Run(world, nameof(ReportDrill), rig => new ReportDrill(rig).RunAsync());
        Run(world, nameof(MemoryDrill), rig => new MemoryDrill(rig).RunAsync());
        Run(world, nameof(ChoreDrill), rig => new ChoreDrill(rig).RunAsync());
        Run(world, nameof(ReleaseDrill), rig => new ReleaseDrill(rig).RunAsync());
        Run(world, nameof(LeaderDrill), rig => new LeaderDrill(rig).RunAsync());
        Run(world, nameof(NodeDrill), rig => new NodeDrill(rig).RunAsync());
        Run(world, nameof(SpaceDrill), rig => new SpaceDrill(rig).RunAsync());
        Run(world, nameof(EtcdLab), rig => new EtcdLab(rig).RunAsync(seed));
        Run(world, nameof(FormatDrill), rig => new FormatDrill(rig).RunAsync());
        Run(world, nameof(DecoderDrill), rig => new DecoderDrill(rig).RunAsync());
        Run(world, nameof(FoundingDrill), rig => new FoundingDrill(rig).RunAsync());
        Run(world, nameof(ToolDrill), rig => new ToolDrill(rig).RunAsync());
        Run(world, nameof(SerializerDrill), rig => new SerializerDrill(rig).RunAsync());
        Run(world, nameof(GroupDrill), rig => new GroupDrill(rig).RunAsync());
        Run(world, nameof(LogDrill), rig => new LogDrill(rig).RunAsync());
        Run(world, nameof(TailDrill), rig => new TailDrill(rig).RunAsync());
        Run(world, nameof(SnapshotDrill), rig => new SnapshotDrill(rig).RunAsync());
        Run(world, nameof(HeaderDrill), rig => new HeaderDrill(rig).RunAsync());
        Run(world, nameof(RecoveryDrill), rig => new RecoveryDrill(rig).RunAsync());
        Run(world, nameof(ReplicaDrill), rig => new ReplicaDrill(rig).RunAsync());
        Run(world, nameof(ReadDrill), rig => new ReadDrill(rig).RunAsync());
        Run(world, nameof(RestoreDrill), rig => new RestoreDrill(rig).RunAsync());
        Run(world, nameof(ShardDrill), rig => new ShardDrill(rig).RunAsync());
        Run(world, nameof(PortDrill), rig => new PortDrill(rig).RunAsync());
        Run(world, nameof(LimitDrill), rig => new LimitDrill(rig).RunAsync());
        Run(world, nameof(QuotaDrill), rig => new QuotaDrill(rig).RunAsync());
        Run(world, nameof(ServerDrill), rig => new ServerDrill(rig).RunAsync());
        Run(world, nameof(LifeDrill), rig => new LifeDrill(rig).RunAsync());
        Run(world, nameof(BoltDrill), rig => new BoltDrill(rig).RunAsync());
        Run(world, nameof(ImportDrill), rig => new ImportDrill(rig).RunAsync());
        Run(world, nameof(StoredUsersDrill), rig => new StoredUsersDrill(rig).RunAsync());
        Run(world, nameof(MemberDrill), rig => new MemberDrill(rig).RunAsync());
        Run(world, nameof(RemovalDrill), RemovalDrill.RunAsync);
        Run(world, nameof(ClassDrill), rig => new ClassDrill(rig).RunAsync());
        Run(world, nameof(ElectionDrill), rig => new ElectionDrill(rig).RunAsync());
        Run(world, nameof(ChangeDrill), rig => new ChangeDrill(rig).RunAsync());
        Run(world, nameof(NoticeDrill), rig => new NoticeDrill(rig).RunAsync());
        Run(world, nameof(AbandonDrill), rig => new AbandonDrill(rig).RunAsync());
        Run(world, nameof(FlowDrill), rig => new FlowDrill(rig).RunAsync());
        Run(world, nameof(RoutingDrill), rig => new RoutingDrill(rig).RunAsync());
        Run(world, nameof(LockDrill), rig => new LockDrill(rig).RunAsync());
    }

    /// <summary>Runs one drill on a new host, whose name tells the reader of a failure where to look.</summary>
    public static void Run(SimWorld world, string name, Func<Rig, Task> drill)
    {
        if (world.Failure is not null)
            return;
        var host = world.AddNode(name, _ => { });
        var step = TimeSpan.FromMicroseconds(50);
        host.DiskFaults.MeanLatency = step;
        world.Network.Link(host.Index, host.Index).Conditions = new() { LatencyLeast = step, JitterMean = step };
        var rig = new Rig(world, host);
        var hasEnded = false;
        world.Log?.Logged += rig.Lines.Add;
        host.Start();
        rig.Note($"all other hosts have stopped, and {name} begins");
        // It returns no task, so that an exception fails the seed.
        host.Post(async void () =>
        {
            await drill(rig);
            hasEnded = true;
        });
        if (!world.RunUntil(() => hasEnded, _patience))
            world.Fail(Rig.Property, $"{name} waits for ever");
        world.Log?.Logged -= rig.Lines.Add;
        host.Crash(isPowerLoss: false);
    }
}
