using RaftKv.Extensions;
using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class JobQueueTests
{
    [Fact]
    public void JobsSurviveFaults() => new ClassTest<JobQueue>()
        .Call((q, draw) => q.Add("mail", draw.Choose("priority", 3)))
        .Call((q, draw) => q.Take(1 + draw.Choose("seconds", 30)))
        .Call((q, draw) => q.Complete(draw.Earlier<Delivery>().Token))
        .Call((q, draw) => q.Fail(draw.Earlier<Delivery>().Token))
        .Call((q, draw) => q.Reported(draw.Choose("job", 5)))
        .Call((q, _) => q.HasWork())
        .Call((q, _) => q.NextDeadLetter())
        .Call((q, _) => q.Count())
        .Always("each job is in one place", q => q.Count() is var n
            && n.Added == n.Ready + n.Running + n.Paused + n.Done + n.Dead)
        .Run(firstSeed: 1, lastSeed: 50);

    [Fact]
    public async Task AJobThatNobodyCompletesBecomesADeadLetter()
    {
        await using var test = await ReplicatedTestStore.StartAsync<JobQueue>();
        var id = await test.Client.CallAsync(q => q.Add("mail", 0));
        for (var attempt = 1; attempt <= JobQueue.MaxAttempts; attempt++)
        {
            Assert.Equal(attempt, (await test.Client.CallAsync(q => q.Take(30)))?.Job.Attempts);
            await test.AdvanceAsync(TimeSpan.FromSeconds(29));
            Assert.Equal(1, (await test.Client.CallAsync(q => q.Count())).Running);
            await test.AdvanceAsync(TimeSpan.FromSeconds(10));
        }

        Assert.Equal(id, (await test.Client.CallAsync(q => q.NextDeadLetter()))?.Id);
    }
}
