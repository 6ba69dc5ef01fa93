using Xunit;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>Lab 5B: administrators that fail.</summary>
public sealed class Shards5B
{
    private static readonly TimeSpan _soon = TimeSpan.FromSeconds(5);

    [Fact]
    public void TestJoinLeave5B() => ShardLab.Run(2, lab =>
    {
        lab.PutAll();
        lab.Shutdown(1);
        var join = lab.BeginJoin(lab.User, 1);
        Assert.False(lab.IsWithin(_soon, () => join.IsDone));
        lab.CheckAll();
        lab.Start(1);
        Assert.True(lab.IsWithin(_soon, () => join.IsDone));

        lab.Shutdown(1);
        var leave = lab.BeginLeave(lab.User, 1);
        Assert.False(lab.IsWithin(_soon, () => leave.IsDone));
        lab.Start(1);
        Assert.True(lab.IsWithin(_soon, () => leave.IsDone));
    });

    [Fact]
    public void TestRecoverCtrler5B() => ShardLab.Run(2, lab =>
    {
        lab.PutAll();
        for (var round = 0; round < 5; round++)
        {
            var first = lab.NewClient();
            if (round % 2 == 0)
                lab.BeginJoin(first, 1);
            else
                lab.BeginLeave(first, 1);
            lab.Sleep(lab.Random(100));
            first.Host.Crash(isPowerLoss: true);
            var next = ShardLab.Begin(lab.NewClient(), administrator => administrator.WaitAsync());
            lab.Await("the end of the change", () => next.IsDone);
            lab.CheckAll();
        }
    });
}
