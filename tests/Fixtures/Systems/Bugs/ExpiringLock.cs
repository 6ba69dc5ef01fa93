using static RaftKv.Systems.Servers;

namespace RaftKv.Systems;

/// <summary>
/// A lease of 30 seconds guards the next invoice number. Its owner stalls for longer, and then writes a number that
/// another host has used. The fix lets the database refuse that.
/// </summary>
internal static class ExpiringLock
{
    public static async Task WriteInvoicesAsync()
    {
        await CreateTablesAsync();
        while (true)
        {
            var owner = Guid.NewGuid();
            await RetryAsync(async () =>
            {
                // A lease that ends too late comes from a clock that has jumped.
                var taken = await SqlAsync($"UPDATE lease SET owner = '{owner}', until = now() + '30 s' "
                    + "WHERE until NOT BETWEEN now() AND now() + '31 s' RETURNING true");
                if (taken is null)
                    return;
                var last = (int)(await SqlAsync("SELECT coalesce(max(number), 0) FROM invoices"))!;
                await SqlAsync($"INSERT INTO invoices VALUES ({last + 1}) ON CONFLICT DO NOTHING");
            });
            await RetryAsync(() => SqlAsync($"UPDATE lease SET until = '-infinity' WHERE owner = '{owner}'"));
            await Task.Delay(Random.Shared.Next(1000));
        }
    }

    /// <summary>Waits for 40 invoices.</summary>
    public static async Task RunAsync()
    {
        await CreateTablesAsync();
        var count = 0L;
        while (count < 40)
        {
            await Task.Delay(1000);
            await RetryAsync(async () => count = (long)(await SqlAsync("SELECT count(*) FROM invoices"))!);
        }
    }

    public static async Task<(bool, string)> HoldsAsync()
    {
        var twice = await SqlAsync("SELECT number FROM invoices GROUP BY number HAVING count(*) > 1");
        return (twice is null, $"two invoices have the number {twice}");
    }

    private static Task CreateTablesAsync() => CreateAsync($"""
        CREATE TABLE IF NOT EXISTS invoices (number int {(IsFixed ? "UNIQUE" : "")});
        CREATE TABLE IF NOT EXISTS lease AS SELECT '' AS owner, '-infinity'::timestamptz AS until
        """);
}
