using System.Diagnostics;

namespace RaftKv.Torture.Drills;

/// <summary>Puts and gets by turns, each with a new <c>etcdctl</c> that knows all members.</summary>
internal sealed class Caller(DrillCluster cluster) : LoopingClient("put and get")
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    private TimeSpan? _longestWait;

    public override TimeSpan? LongestWait => _longestWait;

    public override Task<bool> HasBegunAsync() => Task.FromResult(_longestWait is not null);

    protected override async Task RunRoundAsync(int round, CancellationToken end)
    {
        var ports = cluster.Members.Select(member => member.ClientPort);
        var command = cluster.Etcdctl(ports, round % 2 == 0 ? ["put", "called", "v"] : ["get", "called"]);
        var began = Stopwatch.GetTimestamp();
        var result = await Process.RunAndCaptureTextAsync(command[0], command[1..], end);
        end.ThrowIfCancellationRequested();
        if (Stopwatch.GetElapsedTime(began) is var wait && !(wait < _longestWait))
            _longestWait = wait;
        if (result.ExitStatus.ExitCode != 0)
            Suffer(Harm.Failed);
        await Task.Delay(_pause, end);
    }
}
