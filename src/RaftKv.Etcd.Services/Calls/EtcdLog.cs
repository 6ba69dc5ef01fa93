using System.Net;
using Microsoft.Extensions.Logging;

namespace RaftKv.Etcd.Calls;

/// <summary>Log messages about the etcd API.</summary>
internal static partial class EtcdLog
{
    [LoggerMessage(1, LogLevel.Information, "etcd API at {Address}")]
    public static partial void Serving(ILogger logger, EndPoint address);

    [LoggerMessage(2, LogLevel.Error, "the etcd call {Path} failed")]
    public static partial void CallFailed(ILogger logger, string path, Exception failure);
}
