namespace Samples;

internal static class Prices
{
    private static readonly SemaphoreSlim _workers = new(1);
    private static int _backlog;

    public static int Backlog => _backlog;

    public static async Task<HttpResponseMessage> AnswerAsync(HttpRequestMessage _)
    {
        Interlocked.Increment(ref _backlog);
        await _workers.WaitAsync();
        await Task.Delay(400);
        _workers.Release();
        Interlocked.Decrement(ref _backlog);
        return new HttpResponseMessage { Content = new StringContent("7.50") };
    }
}
