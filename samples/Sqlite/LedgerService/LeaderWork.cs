using RaftKv.Consensus;
using RaftKv.Extensions;

namespace Samples;

/// <summary>The place for work that only the leader does.</summary>
internal sealed class LeaderWork(HostedGroups<Account> ledger) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            var lost = await ledger.WaitForLeadershipAsync(GroupId.First, stoppingToken);
            Console.WriteLine("this server leads");
            using var either = CancellationTokenSource.CreateLinkedTokenSource(lost, stoppingToken);
            await Task.Delay(Timeout.Infinite, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
