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
        await RunAsync();
        while (true)
        {
            var owner = Guid.NewGuid();
            await RetryAsync(async () =>
            {
                var taken = await SqlAsync($"UPDATE lease SET owner = '{owner}', until = now() + '30 s' "
                    + "WHERE until < now() RETURNING true");
                if (taken is null)
                    return;
                var last = (int)(await SqlAsync("SELECT coalesce(max(number), 0) FROM invoices"))!;
                await SqlAsync($"INSERT INTO invoices VALUES ({last + 1}) ON CONFLICT DO NOTHING");
            });
            await RetryAsync(() => SqlAsync($"UPDATE lease SET until = '-infinity' WHERE owner = '{owner}'"));
            await Task.Delay(Random.Shared.Next(1000));
        }
    }

    public static Task RunAsync() => CreateAsync($"""
        CREATE TABLE IF NOT EXISTS invoices (number int {(IsFixed ? "UNIQUE" : "")});
        CREATE TABLE IF NOT EXISTS lease AS SELECT '' AS owner, '-infinity'::timestamptz AS until
        """);

    public static async Task<(bool, string)> HoldsAsync()
    {
        var twice = await SqlAsync("SELECT number FROM invoices GROUP BY number HAVING count(*) > 1");
        return (twice is null, $"two invoices have the number {twice}");
    }
}
