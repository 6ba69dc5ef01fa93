using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Gets a small key again and again, and measures the CPU time that the server uses while each get waits. It has a
/// thread of its own and blocks on its socket, so the other callers of this process do not delay it.
/// </summary>
internal sealed class Bystander(EtcdServers server) : IDisposable
{
    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://{server.Endpoints[0]}") };
    private readonly CpuClock _clock = new(server.Processes.ProcessIds.Single());
    private readonly HeapProbe _heap = new(server.Processes.ProcessIds.Single());

    /// <returns>The columns of a row, see <see cref="PauseBench"/>.</returns>
    public async Task<string> WatchAsync(Func<Task> request)
    {
        var before = _clock.Now;
        var running = Task.Run(request);
        var pauses = await Task.Factory.StartNew(
            () => GetUntil(running), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await running;
        pauses.Sort();
        var withoutRuntime = pauses.LastOrDefault(pause => pause.Cause.Length == 0);
        return $"{(_clock.Now - before).TotalSeconds:F2}\t{pauses[pauses.Count / 2].Ms:F1}\t"
            + $"{withoutRuntime.Ms:F1}\t{pauses[^1].Ms:F1} {pauses[^1].Cause}";
    }

    public void Dispose()
    {
        _http.Dispose();
        _heap.Dispose();
    }

    private List<(double Ms, string Cause)> GetUntil(Task end)
    {
        var pauses = new List<(double, string)>();
        var before = _heap.Read();
        do
        {
            using var get = new HttpRequestMessage(HttpMethod.Post, "/v3/kv/range");
            get.Content = new StringContent("""{"key":"eA=="}""");
            var began = _clock.Now;
            _http.Send(get).EnsureSuccessStatusCode().Dispose();
            var pause = _clock.Now - began;
            var after = _heap.Read();
            var cause = after.FullCollections > before.FullCollections ? "full collection"
                : after.Collections > before.Collections ? "young collection"
                : after.Compiled > before.Compiled ? "compiling"
                : "";
            pauses.Add((pause.TotalMilliseconds, cause));
            before = after;
            Thread.Sleep(2);
        }
        while (!end.IsCompleted);
        return pauses;
    }
}
