using Microsoft.Extensions.Logging;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>Logs the end of an upgrade: the store has recorded a protocol version that older releases lack.</summary>
internal sealed partial class UpgradeNotice(KvStateMachine machine, ILogger logger)
{
    private int _protocol = machine.State.Format.Protocol;
    private bool _hadHistory = machine.HasHistory;

    public static void Start(KvStateMachine machine, ILoggerFactory logging)
    {
        var notice = new UpgradeNotice(machine, logging.CreateLogger("RaftKv.Node"));
        // A record that arrives in a snapshot is noticed with the next command.
        machine.Applied += (_, _, _) => notice.Check();
    }

    [LoggerMessage(
        LogLevel.Information,
        "all members have protocol version {Protocol}, and the store has recorded that. There is no way back: a "
        + "release with an older version can neither read this data nor join the cluster")]
    private static partial void LogRecorded(ILogger logger, int protocol);

    private void Check()
    {
        // A new cluster records its version with its first command, which is no upgrade.
        var protocol = machine.State.Format.Protocol;
        if (protocol > _protocol && _hadHistory)
            LogRecorded(logger, protocol);
        _protocol = protocol;
        _hadHistory = machine.HasHistory;
    }
}
