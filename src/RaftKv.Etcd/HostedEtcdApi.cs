using System.Net;
using System.Net.Security;
using RaftKv.Startup;

namespace RaftKv.Etcd;

/// <summary>The <see cref="EtcdServer"/> of a store in a host. It has the defaults of <c>raftkv serve</c>.</summary>
internal sealed class HostedEtcdApi : IStoreApi
{
    private readonly EtcdOptions _options;
    private Func<SslServerAuthenticationOptions>? _nodeTls;
    private EtcdServer? _server;

    public HostedEtcdApi(EtcdOptions options, HostedStore store)
    {
        var address = options.EndPoint.Address;
        if (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
            options = options with { AdvertisedHost = options.AdvertisedHost ?? store.Host };
        // The node loads its certificates later, but the scheme of the URL is needed before its start.
        _options = options.Tls is null && store.UsesTls
            ? options with { Tls = () => _nodeTls!(), CertificatesLogIn = store.ChecksClients }
            : options;
    }

    public string Url => _options.Url;

    public async Task StartAsync(StoreNode store, Func<SslServerAuthenticationOptions>? tls)
    {
        _nodeTls = tls;
        var server = await EtcdServer.StartAsync(store.Server, store.Options, store.Server.Node.Platform, _options);
        Volatile.Write(ref _server, server);
    }

    public Task StopAsync() => Interlocked.Exchange(ref _server, null)?.StopAsync() ?? Task.CompletedTask;

    public void Dispose() => Interlocked.Exchange(ref _server, null)?.Dispose();
}
