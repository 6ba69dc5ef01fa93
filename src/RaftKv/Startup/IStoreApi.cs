using System.Net.Security;

namespace RaftKv.Startup;

/// <summary>
/// A further API of a hosted store, which is etcd's. With this interface, neither package needs the other: the host
/// runs without ASP.NET Core, and <c>raftkv</c> without the host.
/// </summary>
internal interface IStoreApi : IDisposable
{
    /// <summary>The address for clients.</summary>
    string Url { get; }

    /// <summary>Begins to serve. Call it on the node's loop.</summary>
    /// <param name="store">The store.</param>
    /// <param name="tls">Prepares a handshake with the certificates of the node, if it has any.</param>
    Task StartAsync(StoreNode store, Func<SslServerAuthenticationOptions>? tls);

    /// <summary>Sends the clients to other members, if it has started. Any thread may call it.</summary>
    Task StopAsync();
}

/// <summary>The registration of a hosted store, to which an <see cref="IStoreApi"/> can be added.</summary>
internal sealed class StoreApiRegistration
{
    /// <summary>Called at the start. It throws an <see cref="ArgumentException"/> for unfit settings.</summary>
    public Func<HostedStore, IStoreApi>? Create { get; set; }
}

/// <summary>The settings of a hosted store that its <see cref="IStoreApi"/> needs.</summary>
/// <param name="Host">The host name of the node.</param>
/// <param name="UsesTls">Whether the node has certificates.</param>
/// <param name="ChecksClients">Whether the node's TLS refuses clients without a trusted certificate.</param>
/// <param name="AllowsPlaintext">Whether a port without TLS may listen for other machines.</param>
internal sealed record HostedStore(string Host, bool UsesTls, bool ChecksClients, bool AllowsPlaintext);
