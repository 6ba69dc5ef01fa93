using RaftKv.Scheduling;

namespace RaftKv.Etcd.Exit;

/// <summary>A client's connection, as the exit sees it. Use it on the loop.</summary>
internal class ClientConnection
{
    private ConnectionShare? _answers;
    private ConnectionShare? _events;

    /// <summary>The timestamp of the last answer to a renewal; <see langword="null"/> before the first.</summary>
    public long? RenewedAt { get; set; }

    /// <summary>The connection's part in the <see cref="ExitQueue"/> of a use.</summary>
    public ConnectionShare ShareOf(MemoryUse use) =>
        use == MemoryUse.Events ? _events ??= new ConnectionShare() : _answers ??= new ConnectionShare();

    /// <summary>
    /// Closes the connection if its socket has taken nothing for a stall time-out. Ending its calls would free only a
    /// part of their memory then.
    /// </summary>
    public virtual void CloseIfStalled()
    {
    }
}
