using Microsoft.Extensions.Hosting;
using RaftKv.Extensions;

namespace Samples;

/// <summary>Uses the store as the distributed cache of a hosted program.</summary>
internal static class Cache
{
    public static async Task RunAsync(string[] args)
    {
        var builder = Host.CreateApplicationBuilder(args);
        builder.AddRaftKvClient("store");
        builder.Services.AddRaftKvCache();
        await builder.Build().RunAsync();
    }
}
