using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Starts hosts one after another, because the copies in production never race on an empty database. Hosts may need
/// each other, so one starts at once when another connects to it, and none holds up the next for long.
/// </summary>
internal static class StaggeredStart
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>A background service may still create tables when its host has started.</summary>
    private static readonly TimeSpan _shortestTurn = TimeSpan.FromSeconds(1);

    /// <summary>A program that has no use for .NET's host, and does not listen by then, is a plain worker.</summary>
    private static readonly TimeSpan _turnWithoutHost = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan _longestTurn = TimeSpan.FromSeconds(15);

    /// <summary>Starts each setup when the one before has ended.</summary>
    public static void OfSetups(SimWorld world, IEnumerable<ProgramHost> hosts, Action<ProgramHost> start) =>
        Run(world, hosts, start, (_, _) => false);

    /// <summary>Starts the servers, and the client when they are up.</summary>
    /// <returns>About the longest time that a server has needed, plus the time that the client has run.</returns>
    public static TimeSpan OfPrograms(SimWorld world, IEnumerable<ProgramHost> hosts)
    {
        var turns = Run(world, hosts, host => host.Node.StartIfDown(), IsUp);
        var lengths =
            from pair in turns.Zip(turns.Skip(1))
            where pair.First.Host.Processes.Exists(Readiness.HasSignalledStart)
            select pair.Second.At - pair.First.At;
        // A server that calls a mocked API starts the client early.
        var headStart = turns.Find(turn => turn.Host.IsClient) is { } client ? world.Now - client.At : TimeSpan.Zero;
        return lengths.Append(_shortestTurn).Max() + headStart;
    }

    private static bool IsUp(ProgramProcess process, TimeSpan age) => Readiness.HasSignalledStart(process)
        ? age >= _shortestTurn
        : age >= _turnWithoutHost && process.GenericHosts.Count == 0 && !RefersToHost(process.Host.Code);

    private static bool RefersToHost(ProgramCode code) => code.Main.GetReferencedAssemblies()
        .Any(assembly => assembly.Name is "Microsoft.AspNetCore" or "Microsoft.Extensions.Hosting");

    private static bool AreCopies(ProgramHost one, ProgramHost other) => one.Options.Servers
        .Any(service => service.Hosts.Contains(one.Node.Name) && service.Hosts.Contains(other.Node.Name));

    private static List<Turn> Run(
        SimWorld world, IEnumerable<ProgramHost> hosts, Action<ProgramHost> start,
        Func<ProgramProcess, TimeSpan, bool> isUp)
    {
        List<ProgramHost> waiting = [.. hosts];
        List<Turn> started = [];
        while (waiting.Count > 0 && world.Failure is null)
        {
            var next = waiting.Find(IsCalled) ?? (started.TrueForAll(IsOver) ? waiting[0] : null);
            if (next is null)
            {
                world.RunUntil(() => waiting.Exists(IsCalled), _pollInterval);
                continue;
            }

            waiting.Remove(next);
            started.Add(new Turn(next, world.Now));
            start(next);
        }

        return started;

        // A caller that one copy refuses tries the next. That must not start both at once.
        bool IsCalled(ProgramHost host) => started.Exists(caller =>
            caller.Host.Running?.Sockets.CalledHosts.Contains(host.Node.Index) == true
            && (AreCopies(caller.Host, host) || !started.Exists(turn => AreCopies(turn.Host, host) && IsEarly(turn))));

        bool IsEarly(Turn turn) => !IsOver(turn) && turn.Host.Running is { Sockets.HasListened: false };

        bool IsOver(Turn turn)
        {
            var age = world.Now - turn.At;
            // No server needs the client in order to start, unless it calls one of its APIs.
            var limit = waiting[0].IsClient ? Readiness.LongestWait : _longestTurn;
            return turn.Host is { HasEnded: true } or { IsClient: true } || age >= limit
                || (turn.Host.Running is { } process && isUp(process, age));
        }
    }

    private sealed record Turn(ProgramHost Host, TimeSpan At);
}
