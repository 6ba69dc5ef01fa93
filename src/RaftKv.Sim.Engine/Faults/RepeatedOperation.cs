using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>Starts an operation at random intervals. Each one is an incident, like a fault.</summary>
internal sealed class RepeatedOperation(
    SimWorld world, Lane lane, string name, SimNode node, TimeSpan meanInterval,
    Func<NodePlatform, IDecisions, Task> operation)
    : RepeatingFaults(world, meanInterval, lane)
{
    private readonly int _lane = lane.Number;

    public int Begun { get; private set; }

    public int Ended { get; private set; }

    /// <summary>Whether a name from the trace, such as "6.1", only pairs the two lines of an operation.</summary>
    public static bool IsNumber(string name) => name.Split('.') is [_, _] parts
        && parts.All(part => part.Length > 0 && part.All(char.IsAsciiDigit));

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
        await operation(node.Platform!, choose);
        Ended++;
        scheduler.Record(scheduler.Current, TraceKind.Client, _lane, -number, $"done  {_lane}.{number} {name}");
    }
}
