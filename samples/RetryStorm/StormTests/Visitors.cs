namespace Samples;

internal static class Visitors
{
    private static readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(40) };
    private static bool _haveFaultsEnded;
    private static int _goodInARow;

    public static Task StartAsync()
    {
        // The load goes on until the seed ends, so this method must not wait for it.
        _ = ArriveAsync();
        return Task.Delay(TimeSpan.FromSeconds(60));
    }

    public static Task<(bool, string)> AreServedAsync()
    {
        // The simulator first asks after the faults. Good pages before that prove nothing.
        _haveFaultsEnded = true;
        var values = $"{_goodInARow} good pages in a row, {Prices.Backlog} requests wait for a price";
        return Task.FromResult((_goodInARow >= 60, values));
    }

    private static async Task ArriveAsync()
    {
        for (var item = 1; ; item++)
        {
            _ = VisitAsync(item);
            await Task.Delay(700);
        }
    }

    private static async Task VisitAsync(int item)
    {
        try
        {
            await _http.GetStringAsync($"http://catalog/page/{item}");
            if (_haveFaultsEnded)
                Interlocked.Increment(ref _goodInARow);
        }
        catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
        {
            _goodInARow = 0;
        }
    }
}
