using RaftKv.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// One write has the members' links to itself until a call without progress would have ended. Only heartbeats queue
/// behind it, so no entry shows the leader that its followers are catching up.
/// </summary>
internal sealed class LongWriteCheck(BottleneckRig rig)
{
    /// <summary>At this rate, the queued heartbeats need twice the shortest election timeout.</summary>
    private const int BytesPerSecond = 5_000;

    public void Run()
    {
        var time = EtcdLimits.Default.RequestTimeout;
        var bytes = (int)(BytesPerSecond * time.TotalSeconds);
        var client = rig.NewPatientClient();
        var terms = rig.Terms;
        rig.Finish("a first write", () => client.PutAsync(0, 0));
        rig.Say("one long write begins");
        rig.LimitLinks(BytesPerSecond);

        var isWritten = rig.Finish("a long write", () => client.PutAsync(0, bytes));
        rig.World.Await("the heartbeats behind a long write", rig.Cluster.IsSettled);

        rig.RequireSameTerms(terms, "one long write");
        rig.Require(
            isWritten, "a bottleneck does useful work", $"a write that advances for {Seconds.Duration(time)} fails");
        rig.RequireSentOnce(bytes, "one value");
    }
}
