using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Scenarios.Server;

public sealed class BackgroundWorkTests
{
    private readonly List<Exception> _faults = [];

    [Fact]
    public void A_job_runs_once_at_a_time_and_again_after_its_end() => Rig.Run(async rig =>
    {
        var job = new BackgroundJob(new BackgroundWork(rig.Platform.Loop, _faults.Add));
        var runs = 0;
        job.Start(RunAsync);
        job.Start(RunAsync);
        Assert.Equal((1, true), (runs, job.IsRunning));

        await rig.SleepAsync(Rig.Moment);
        job.Start(RunAsync);

        Assert.Equal(2, runs);

        Task RunAsync(CancellationToken stopping)
        {
            runs++;
            return rig.SleepAsync(Rig.Ms(1));
        }
    });

    [Fact]
    public void Posts_before_a_step_share_it_and_the_step_may_post_the_next() => Rig.Run(async rig =>
    {
        var job = new BackgroundJob(new BackgroundWork(rig.Platform.Loop, _faults.Add));
        var steps = 0;
        job.Post(Step);
        job.Post(Step);
        Assert.Equal(0, steps);

        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(3, steps);

        void Step()
        {
            if (++steps < 3)
                job.Post(Step);
        }
    });

    [Fact]
    public void The_owner_gets_the_failures_of_work_and_of_steps() => Rig.Run(async rig =>
    {
        var background = new BackgroundWork(rig.Platform.Loop, _faults.Add);
        background.Run(_ => throw new IOException("work"), then: () => Assert.Fail("the work has failed"));
        background.Post(() => throw new IOException("step"));

        await rig.SleepAsync(Rig.Moment);

        Assert.Equal(["work", "step"], _faults.Select(fault => fault.Message));
    });

    [Fact]
    public void A_stop_cancels_the_work_and_is_no_failure() => Rig.Run(async rig =>
    {
        var background = new BackgroundWork(rig.Platform.Loop, _faults.Add);
        var wait = Task.CompletedTask;
        background.Run(stopping => wait = Task.Delay(TimeSpan.FromHours(1), rig.Platform.Time, stopping));

        background.Stop();
        await rig.SleepAsync(Rig.Moment);

        Assert.True(wait.IsCanceled);
        Assert.Empty(_faults);
    });

    [Fact]
    public void A_failure_in_the_background_stops_the_replica() => LabReplica.Run((_, lab) =>
    {
        lab.Replica.Failed += _faults.Add;

        lab.Replica.Background.Run(_ => throw new IOException("the disk is gone"));

        Assert.True(lab.Replica.IsStopped);
        Assert.Single(_faults);
        return Task.CompletedTask;
    });
}
