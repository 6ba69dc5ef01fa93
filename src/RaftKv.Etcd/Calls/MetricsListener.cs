using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace RaftKv.Etcd.Calls;

/// <summary>Marks the connections of a metrics URL, which serve pages and no calls.</summary>
internal sealed class MetricsListener
{
    private static readonly MetricsListener _mark = new();

    /// <summary>Marks all connections of an end point.</summary>
    public static void Mark(ListenOptions listen) => listen.Use(next => connection =>
    {
        connection.Features.Set(_mark);
        return next(connection);
    });

    /// <summary>Whether a request has arrived at a metrics URL.</summary>
    public static bool HasReceived(IFeatureCollection request) => request.Get<MetricsListener>() is not null;
}
