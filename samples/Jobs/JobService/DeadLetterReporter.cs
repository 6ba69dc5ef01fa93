using RaftKv.Classes;
using RaftKv.Client;

namespace Samples;

// Posts each dead letter to the URL in the setting DeadLetterUrl, at least once. Without one, the letters stay.
internal sealed partial class DeadLetterReporter(
    ReplicatedClient<JobQueue> queue, [FromKeyedServices(typeof(JobQueue))] Clerk clerk, HttpClient http,
    IConfiguration settings, ILogger<DeadLetterReporter> log) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (settings["DeadLetterUrl"] is { } url && !stoppingToken.IsCancellationRequested)
        {
            try
            {
                await ReportAsync(url, stoppingToken);
            }
            catch (Exception failure) when (!stoppingToken.IsCancellationRequested)
            {
                LogRetry(log, failure);
                await Task.Delay(TimeSpan.FromSeconds(5), stoppingToken);
            }
        }
    }

    [LoggerMessage(LogLevel.Warning, "dead letters cannot be reported now")]
    private static partial void LogRetry(ILogger logger, Exception failure);

    private async Task ReportAsync(string url, CancellationToken stopping)
    {
        await using var held = await clerk.LockAsync("dead-letters", cancellationToken: stopping);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(stopping, held.Lost);
        await foreach (var job in queue.WatchAsync(q => q.NextDeadLetter(), stop.Token).OfType<Job>())
        {
            using var response = await http.PostAsJsonAsync(url, job, stop.Token);
            response.EnsureSuccessStatusCode();
            await queue.CallAsync(q => q.Reported(job.Id), stop.Token);
        }
    }
}
