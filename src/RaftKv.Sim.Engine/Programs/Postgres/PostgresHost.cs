using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// A simulated host that passes its requests to a real PostgreSQL server, in lock-step: one process of the server runs
/// at a time, and simulated time stands still until it has answered or waits for a lock.
/// </summary>
/// <remarks>A crash of the host ends all sessions. It loses no committed transaction.</remarks>
internal sealed class PostgresHost : IDisposable
{
    /// <summary>How often TCP's keep-alive looks for clients that have vanished, perhaps with locks.</summary>
    private static readonly TimeSpan _keepAlive = TimeSpan.FromSeconds(5);

    private readonly List<PostgresSession> _sessions = [];
    private readonly Dictionary<int, int> _numbers = [];
    private int _lastNumber = 100;

    /// <param name="world">The world.</param>
    /// <param name="service">The name and the port.</param>
    /// <param name="folder">See <see cref="PostgresServer.Folder"/>.</param>
    public PostgresHost(SimWorld world, ServiceOptions service, string folder)
    {
        Control = new PostgresControl(folder);
        Choose = world.Decisions.Stream(Lanes.Entropy[world.Nodes.Count]);
        Node = world.AddNode(service.Name, platform => Boot(platform, $"{service.Name}:{service.Port}"));
    }

    public SimNode Node { get; }
    public PostgresControl Control { get; }
    public IDecisions Choose { get; }

    /// <summary>False until a client has mentioned a time-out. Sessions need not ask for their values before.</summary>
    public bool UsesTimeouts { get; set; }

    /// <summary>The sessions that wait for a lock.</summary>
    public IEnumerable<PostgresSession> Waiters => _sessions.Where(session => session.IsWaiting);

    /// <summary>Returns a session that holds a waiter's lock, or is ahead of it in the queue; null: none.</summary>
    public PostgresSession? BlockerOf(PostgresSession waiter)
    {
        var pids = Control.BlockersOf(waiter.Pid);
        return _sessions.Find(other => other is { HasEnded: false, Number: not null } && pids.Contains(other.Pid));
    }

    /// <summary>Gives a real process the number by which programs know it.</summary>
    public int Register(int pid) => _numbers[pid] = ++_lastNumber;

    /// <summary>Returns the number by which programs know a real process.</summary>
    public int NumberOf(int pid) => _numbers.GetValueOrDefault(pid);

    /// <summary>Cancels the statement of a session, if it still waits for a lock.</summary>
    public void Cancel(int number) => _sessions.Find(session => session.Number == number)?.Cancel();

    /// <summary>Runs all sessions that can go on, one after another.</summary>
    /// <param name="hasChanged">Whether a session has just run, and may have released a lock.</param>
    public void Settle(bool hasChanged = false)
    {
        while (true)
        {
            if (hasChanged)
                WakeOthers();
            if (_sessions.Find(session => session.CanProceed) is not { } next)
                return;
            next.Proceed();
            hasChanged = true;
        }
    }

    /// <summary>Lets <c>now()</c> return the host's present time to a user of <c>psql</c>.</summary>
    public void ShowClock()
    {
        var now = Node.Time.GetUtcNow();
        Control.SetClocks(pid: 0, now, now, now);
    }

    public void Dispose()
    {
        EndSessions();
        Control.Dispose();
    }

    private void WakeOthers()
    {
        while (_sessions.FindAll(session => session.IsWaiting) is [_, ..] waiting)
        {
            var unblocked = Control.Unblocked(waiting.Select(session => session.Pid));
            if (waiting.FindAll(session => unblocked.Contains(session.Pid)) is not [_, ..] ready)
                break;
            ready[Choose.Choose("waiter", ready.Count)].Resume();
        }

        _sessions.ForEach(session => session.DeliverNotifications());
        _sessions.RemoveAll(session => session.HasEnded);
    }

    private void Boot(NodePlatform platform, string address)
    {
        EndSessions();
        platform.Network.Listen(address, connection =>
        {
            _sessions.Add(new PostgresSession(this, (SimConnection)connection));
            connection.Start(_sessions[^1]);
        });
        platform.Time.CreateTimer(
            _ => _sessions.ToList().ForEach(session => session.CheckClient()), null, _keepAlive, _keepAlive);
    }

    private void EndSessions()
    {
        _sessions.ForEach(session => session.Dispose());
        _sessions.Clear();
    }
}
