using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftKv.Extensions;

namespace Samples;

/// <summary>Uses the store as the distributed cache of a hosted program.</summary>
internal static class Cache
{
    public static async Task RunAsync(string[] args)
    {
        var builder = Host.CreateApplicationBuilder(args);
        builder.Services.AddRaftKv("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003").AddRaftKvCache();
        builder.Services.AddHealthChecks().AddRaftKv();
        await builder.Build().RunAsync();
    }
}
