namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>Sends the calls of a seed to real servers, until one of them differs from the model.</summary>
internal static class SeedComparison
{
    /// <returns>The report of the first difference; <see langword="null"/> if there is none.</returns>
    public static async Task<string?> RunAsync(int seed, int calls, params ComparedServer[] servers)
    {
        var number = 0;
        foreach (var call in CallGenerator.Calls(seed, servers).Take(calls))
        {
            number++;
            var reports = await Task.WhenAll(
                servers.Select(server => ReportAsync(server, call, () => server.CompareAsync(call))));
            if (reports.Any(report => report is not null))
                return string.Join('\n', reports.OfType<string>());
        }

        var ends = await Task.WhenAll(servers.Select(server => ReportAsync(server, "the end", server.FinishAsync)));
        return ends.FirstOrDefault(report => report is not null);

        async Task<string?> ReportAsync(ComparedServer server, object call, Func<Task> compare)
        {
            var before = server.State;
            try
            {
                await compare();
                return null;
            }
            catch (Exception failure)
            {
                var what = failure is TaskCanceledException ? "does not answer" : "differs from the model";
                return $"Seed {seed}, call {number}: {server.Name} {what}, at {before.Keys}.\n"
                    + $"{Mismatch.Shorten(call)}\n{(failure is InvalidDataException ? failure.Message : failure)}";
            }
        }
    }
}
