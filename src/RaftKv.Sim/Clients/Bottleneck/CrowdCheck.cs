using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Many writers keep queueing for the members' links, in most seeds for longer than their deadlines. After their first
/// burst, reads, renewals and the puts of locks must wait for only a few entries, and writes must still succeed.
/// </summary>
internal sealed class CrowdCheck(BottleneckRig rig)
{
    private const string Property = "small calls pass a backlog";
    private const int Writers = 40;
    private const int ValueBytes = 10_000;
    private const int MostEntriesAhead = 8;

    /// <summary>Some writes enter the log too late for their deadlines.</summary>
    private const double LeastShareOfLink = 0.5;

    private static readonly TimeSpan _entryTime = TimeSpan.FromSeconds(ValueBytes) / BottleneckSettings.BytesPerSecond;
    private static readonly TimeSpan _roundTime = _entryTime * Writers;

    private int _running;
    private int _written;
    private bool _isOver;

    public void Run()
    {
        var lease = rig.Finish("a lease", () => rig.Operator.GrantLeaseAsync(Waiting.Patience).AsTask()).Id;
        var terms = rig.Terms;
        rig.Say($"{Writers} writers keep queueing");
        foreach (var writer in Enumerable.Range(0, Writers))
            Repeat(() => WriteAsync(writer));
        rig.World.Sleep(_roundTime / BottleneckRig.LeastShareOfLink);

        _written = 0;
        Repeat(() => RequireSoonAsync("a read", rig.Client.ReadAsync));
        Repeat(() => RequireSoonAsync("a renewal", () => rig.Client.RenewAsync(lease)));
        Repeat(() => RequireSoonAsync("the put of a lock", () => rig.Client.PutAsync(0, 0, lease)));
        rig.World.Sleep(_roundTime);
        var written = _written;
        _isOver = true;
        rig.World.Await("the end of the crowd", () => _running == 0);

        rig.RequireSameTerms(terms, "a crowd of writers");
        rig.Require(
            written >= LeastShareOfLink * Writers, "a bottleneck does useful work",
            $"{written} writes of a crowd succeed while the links allow {Writers}");
        rig.Finish("the end of the lease", () => rig.Operator.RevokeLeaseAsync(lease).AsTask());
        rig.World.Await("the end of the backlog", rig.Cluster.IsSettled);
    }

    private void Repeat(Func<Task> call) => rig.Begin(async () =>
    {
        _running++;
        while (!_isOver)
            await call();
        _running--;
    });

    private async Task WriteAsync(int writer)
    {
        if (await rig.Client.PutAsync(writer, ValueBytes))
            _written++;
    }

    private async Task RequireSoonAsync(string name, Func<Task<bool>> call)
    {
        var began = rig.World.Now;
        var succeeds = await call();
        var time = rig.World.Now - began;
        rig.Require(
            succeeds && time <= _entryTime * MostEntriesAhead, Property,
            $"{name} {(succeeds ? "succeeds" : "fails")} after {Seconds.Duration(time)}, "
            + $"although an entry takes {Seconds.Duration(_entryTime)}");
        await rig.DelayAsync(_entryTime);
    }
}
