using System.Net;
using Microsoft.Extensions.DependencyInjection;
using RaftKv.Rpc;
using RaftKv.Startup;

namespace RaftKv.Etcd;

/// <summary>Adds etcd's API to the store that runs in a program's host.</summary>
public static class EtcdApiServices
{
    /// <summary>
    /// Lets the server of <c>AddRaftKvServer</c> serve etcd's API on a port of its own. Unless the options have their
    /// own <see cref="EtcdOptions.Tls"/>, that port uses the node's certificates.
    /// </summary>
    /// <remarks>An address for other machines needs client certificates, or <c>AllowPlaintext</c>.</remarks>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    /// <exception cref="InvalidOperationException">The program has no such server, or it has the API.</exception>
    public static IServiceCollection AddEtcdApi(this IServiceCollection services, EtcdOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        var registered = services.FirstOrDefault(service => service.ServiceType == typeof(StoreApiRegistration));
        if (registered?.ImplementationInstance is not StoreApiRegistration { Create: null } api)
            throw new InvalidOperationException("Call AddEtcdApi once, after AddRaftKvServer.");
        api.Create = store => Create(options, store);
        return services;
    }

    private static HostedEtcdApi Create(EtcdOptions options, HostedStore store)
    {
        var problem = options.Tls is not null ? options.OpenPortProblem(store.AllowsPlaintext) : OpenPort.Problem(
            options.EndPoint, IPAddress.IsLoopback(options.EndPoint.Address), store.ChecksClients,
            store.AllowsPlaintext);
        return problem is null ? new HostedEtcdApi(options, store) : throw new ArgumentException(problem);
    }
}
