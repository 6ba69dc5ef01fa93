namespace RaftKv.Etcd.Protocol;

internal sealed partial class WatchResponse
{
    /// <summary>Whether this is progress for which the watch has not asked. It is no field of the message.</summary>
    public bool IsUnasked { get; init; }
}
