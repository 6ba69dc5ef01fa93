using Microsoft.Extensions.Logging;

namespace RaftKv.Server;

/// <summary>Log messages about the data of earlier releases.</summary>
internal static partial class UpgradeLog
{
    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Converted the data of the first release (34dd2e9); that release cannot read it any more")]
    public static partial void Converted(ILogger logger);
}
