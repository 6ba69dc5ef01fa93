using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>Two requests look for a charge at once, and both insert one. The fix is a unique index.</summary>
internal static class CheckThenInsert
{
    public static async Task RunAsync()
    {
        await CreateAsync($"CREATE TABLE IF NOT EXISTS charges (key int {(IsFixed ? "UNIQUE" : "")})");
        for (var key = 0; key < 20; key++)
        {
            var sql = $"INSERT INTO charges SELECT {key} WHERE NOT EXISTS (SELECT FROM charges WHERE key = {key}) "
                + "ON CONFLICT DO NOTHING";
            await Task.WhenAll(RetryAsync(() => SqlAsync(sql)), RetryAsync(() => SqlAsync(sql)));
            await Task.Delay(500);
        }
    }

    public static async Task<(bool, string)> HoldsAsync()
    {
        var rows = await SqlAsync("SELECT count(*) FROM charges");
        return (rows is 20L, $"20 keys have {rows} rows");
    }
}
