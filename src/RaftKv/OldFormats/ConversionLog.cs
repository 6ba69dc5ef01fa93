using Microsoft.Extensions.Logging;

namespace RaftKv.Server;

/// <summary>Log messages about data in old formats.</summary>
internal static partial class ConversionLog
{
    [LoggerMessage(
        Level = LogLevel.Information,
        Message = "Converted the data from the format RFKVWAL1; the release that wrote it cannot read it any more")]
    public static partial void Converted(ILogger logger);
}
