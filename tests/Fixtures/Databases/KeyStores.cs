using RaftKv.Client;
using StackExchange.Redis;
using static RaftKv.Databases.Sql;

namespace RaftKv.Databases;

/// <summary>Clients that find a store by its connection string.</summary>
internal static class KeyStores
{
    private static string Address => Environment.GetEnvironmentVariable("ConnectionStrings__keys")!;

    public static async Task UseRedisAsync()
    {
        await using var redis = await ConnectionMultiplexer.ConnectAsync(Address);
        var keys = redis.GetDatabase();
        Expect(1L, await keys.StringIncrementAsync("count"));
        await keys.StringSetAsync("lease", "mine", TimeSpan.FromSeconds(5));
        await Task.Delay(4000);
        Expect(true, await keys.KeyExistsAsync("lease"));
        await Task.Delay(2000);
        Expect(false, await keys.KeyExistsAsync("lease"));
    }

    public static async Task UseRaftKvAsync()
    {
        await using var clerk = RaftKvClient.Connect(Address);
        for (var i = 1; i <= 20; i++)
        {
            await Task.Delay(500);
            await clerk.AppendAsync("marks", "x");
        }

        Expect(new string('x', 20), await clerk.GetStringAsync("marks"));
    }
}
