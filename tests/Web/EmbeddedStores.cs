using RaftKv.Client;
using RaftKv.Extensions;

namespace RaftKv.WebTests;

internal static class EmbeddedStores
{
    /// <summary>Starts a host that is the only server of a store. Its own services are registered first.</summary>
    public static async Task<IHost> StartAsync(Action<IServiceCollection>? add = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        add?.Invoke(builder.Services);
        builder.Services.AddRaftKvServer(builder.Configuration.GetSection("Raft")).UseTemporaryRaftKvServers();
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public static async Task<string> ConnectionStringAsync(IHost server)
    {
        var members = await server.Services.GetRequiredService<Clerk>().GetMembersAsync();
        var cluster = ServerRegistration.AllHosts(server.Services).Single().Role.Options.ClusterId;
        return $"{members.Configuration.Members[0].Address};ClusterId={cluster}";
    }
}
