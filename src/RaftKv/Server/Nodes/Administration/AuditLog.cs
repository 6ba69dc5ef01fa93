using Microsoft.Extensions.Logging;
using RaftKv.KeyValue;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>
/// Records who has asked a node for which administrative step, through either protocol. Every call that succeeds gets a
/// line. Failures have a rate limit, so that they can neither fill the disk nor push older lines out of the log files.
/// </summary>
internal sealed partial class AuditLog(NodePlatform platform)
{
    /// <summary>The category of the lines. They name users, roles and keys, so no page may show them.</summary>
    public const string Category = "RaftKv.Audit";

    /// <summary>How many failures in a row are logged. After them, one is logged in each interval.</summary>
    public const int Burst = 100;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private readonly ILogger _log = platform.Logging.CreateLogger(Category);

    // Two limits, so that strangers cannot hide the failures of an administrator.
    private readonly RateLimit _denials = new(platform.Time);
    private readonly RateLimit _failures = new(platform.Time);

    public void Succeeded(string client, string request) => LogCall(_log, client, request, "Ok", "");

    /// <summary>Records a call of somebody who may make it.</summary>
    public void Failed(string client, string request, string outcome, string detail) =>
        Add(_failures, client, request, outcome, detail);

    /// <summary>Records a call of somebody who has not shown the permission for it.</summary>
    public void Denied(string client, string request, string outcome, string detail) =>
        Add(_denials, client, request, outcome, detail);

    /// <summary>Records a call at the node's own port.</summary>
    public void Add(string client, string request, KvReply answer, bool isDenied)
    {
        if (answer.Status == KvStatus.Ok)
            Succeeded(client, request);
        else
            Add(isDenied ? _denials : _failures, client, request, $"{answer.Status}", answer.Detail ?? "");
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "{Client}: {Request}: {Outcome} {Detail}")]
    private static partial void LogCall(ILogger logger, string client, string request, string outcome, string detail);

    [LoggerMessage(
        Level = LogLevel.Warning, Message = "{Count} refused calls were not logged, because they came too fast")]
    private static partial void LogSkipped(ILogger logger, long count);

    private void Add(RateLimit limit, string client, string request, string outcome, string detail)
    {
        if (!limit.TryTake())
        {
            limit.Skipped++;
            return;
        }

        if (limit.Skipped > 0)
            LogSkipped(_log, limit.Skipped);
        limit.Skipped = 0;
        LogCall(_log, client, request, outcome, detail);
    }

    /// <summary>A token bucket on the node's clock.</summary>
    private sealed class RateLimit(TimeProvider time)
    {
        private double _tokens = Burst;
        private long _refilledAt = time.GetTimestamp();

        public long Skipped { get; set; }

        public bool TryTake()
        {
            var now = time.GetTimestamp();
            _tokens = Math.Min(Burst, _tokens + (time.GetElapsedTime(_refilledAt, now) / Interval));
            _refilledAt = now;
            if (_tokens < 1)
                return false;
            _tokens--;
            return true;
        }
    }
}
