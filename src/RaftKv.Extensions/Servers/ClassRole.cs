using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using RaftKv.Classes;
using RaftKv.Hosting.Disk;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Startup;

namespace RaftKv.Extensions;

/// <summary>A replicated class in a host. It runs inside a store.</summary>
internal sealed partial class ClassRole(ServerSetup setup, IServiceProvider services)
    : StoreRole(setup, services, api: null)
{
    private ClassThreads? _threads;
    private Meter? _ownMeter;

    public override string Name => Code.Name;

    private IHostedClass Code => Server.KeyValue.Class!;

    public override StoreNodeOptions Complete(StoreNodeOptions node, NodePlatform platform)
    {
        var history = HistoryFolder.PathIn(Options.DataDirectory);
        if (Options.KeepHistoryMegabytes == 0 && Directory.Exists(history))
            LogOldHistory(Log, history);
        if (Code.Newest.Number == 0)
            LogUnversioned(Log, Name);
        var replicated = (ReplicatedClass)Code;
        _ownMeter = new Meter(new MeterOptions(replicated.Type.FullName!) { Scope = Meters });
        replicated.Telemetry = (Logging.CreateLogger(replicated.Type), _ownMeter);
        _threads = new ClassThreads(Name);
        var serving = new ClassServing
        {
            RunOnWorker = _threads.RunAsync,
            KeepsShadow = Options.KeepShadow,
            Heap = new ProcessHeap(),
            AcceptsReplay = Options.Start == ServerStart.AcceptReplay,
        };
        return node with { Server = Server with { KeyValue = Server.KeyValue with { ClassServing = serving } } };
    }

    public override void Dispose()
    {
        _threads?.Dispose();
        _ownMeter?.Dispose();
        base.Dispose();
    }

    [LoggerMessage(
        9, LogLevel.Warning,
        "{Class} declares no version, so an exception in a command stops every server, and the servers compare only "
        + "their results. Give it [ClassVersion(1)]")]
    private static partial void LogUnversioned(ILogger logger, string @class);

    [LoggerMessage(
        11, LogLevel.Warning,
        "KeepHistoryMegabytes is 0, but {Folder} still has the arguments of old commands. "
        + "Delete it if you do not need them")]
    private static partial void LogOldHistory(ILogger logger, string folder);
}
