using Microsoft.Extensions.Logging;
using RaftKv.Consensus;

namespace RaftKv.Node.Startup;

/// <summary>Log messages of a node's process.</summary>
internal static partial class NodeLog
{
    [LoggerMessage(1, LogLevel.Information, "{Node} of cluster {Cluster} serves at {Address}")]
    public static partial void Serving(ILogger logger, NodeId node, string cluster, string address);

    [LoggerMessage(LogLevel.Information, "RaftKv {Release} starts")]
    public static partial void Starting(ILogger logger, string release);

    /// <summary>Test fixtures wait for these words of etcd.</summary>
    [LoggerMessage(LogLevel.Information, "ready to serve client requests")]
    public static partial void Ready(ILogger logger);

    [LoggerMessage(2, LogLevel.Information, "stopped as asked")]
    public static partial void Stopped(ILogger logger);

    [LoggerMessage(3, LogLevel.Critical, "stopped: {Reason}")]
    public static partial void StoppedBy(ILogger logger, string reason);

    [LoggerMessage(21, LogLevel.Warning, "{Remark}")]
    public static partial void Remark(ILogger logger, string remark);

    [LoggerMessage(30, LogLevel.Information, "{Cap}")]
    public static partial void MemoryCap(ILogger logger, string cap);

    /// <summary><c>.ci/runtime-settings</c> reads this line.</summary>
    [LoggerMessage(LogLevel.Debug, "the garbage collector has the settings {Settings}")]
    public static partial void CollectorSettings(ILogger logger, string settings);

    [LoggerMessage(4, LogLevel.Critical, "stopped because of a fault")]
    public static partial void Fault(ILogger logger, Exception fault);
}
