using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Starts an operation at random intervals. Each one is an incident, like a fault.</summary>
internal sealed class RepeatedOperation(
    SimWorld world, Lane lane, string name, SimNode node, TimeSpan meanInterval,
    Func<NodePlatform, IDecisions, Task> operation)
    : RepeatingFaults(world, meanInterval, lane)
{
    /// <summary>The operation to which the running code belongs.</summary>
    private static readonly AsyncLocal<Running?> _current = new();

    private readonly int _lane = lane.Number;

    public string Name => name;

    public int Begun { get; private set; }

    public int Ended { get; private set; }

    /// <summary>Whether a name from the trace, such as "6.1" or "#7", only pairs two lines.</summary>
    public static bool IsNumber(string name) => IsCallOfHistory(name)
        || (name.Split('.') is [_, _] parts && parts.All(part => part.Length > 0 && part.All(char.IsAsciiDigit)));

    /// <summary>Whether a name from the trace is that of a call of a scenario's history.</summary>
    public static bool IsCallOfHistory(string name) => name.StartsWith('#');

    /// <summary>Notes that the running operation makes a call of a history, which tells its outcome.</summary>
    /// <returns>That operation; null if none runs.</returns>
    public static Running? Claim()
    {
        _current.Value?.HasCall = true;
        return _current.Value;
    }

    protected override void Strike()
    {
        var (incident, choose) = (World.Trace.Incident, Choose);
        if (node.IsRunning)
            node.Post(() => Run(incident, choose));
    }

    /// <summary>Returns no task, so that an exception reaches the node's loop.</summary>
    private async void Run(Incident? incident, IDecisions choose)
    {
        var (scheduler, number) = (World.Scheduler, ++Begun);
        World.Trace.Incident = incident;
        scheduler.Record(scheduler.Current, TraceKind.Client, _lane, number, $"calls {_lane}.{number} {name}");
        World.Trace.Incident = null;
        var running = _current.Value = new Running(name, incident);
        await operation(node.Platform!, choose);
        Ended++;
        // After a timeout, "done" would read as a success.
        var verb = running.HasCall ? "ends " : "done ";
        scheduler.Record(scheduler.Current, TraceKind.Client, _lane, -number, $"{verb} {_lane}.{number} {name}");
    }

    internal sealed record Running(string Name, Incident? Incident)
    {
        public bool HasCall { get; set; }
    }
}
