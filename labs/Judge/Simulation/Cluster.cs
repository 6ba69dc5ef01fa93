using Labs.Rules;
using RaftKv.Diagnostics;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Labs.Simulation;

/// <summary>The student's servers in one run, and what a scenario can do to them.</summary>
internal sealed class Cluster
{
    /// <summary>The simulated time that a calm cluster has for each kind of progress.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<int, Server> _servers = [];
    private readonly ScenarioRun _run;
    private readonly Supervisor _supervisor;
    private int _commands;

    public Cluster(ScenarioRun run, LabSettings settings, Solution solution, ICallObserver observer)
    {
        (_run, World) = (run, run.World);
        Facts = new Facts(settings.Servers, needsDisks: settings.Lab >= 3);
        Judge = new Judge(Facts, () => World.Now);
        All = [.. Facts.Ids];
        _supervisor = new Supervisor(run, observer, () => All.Select(Describe));
        var context = new ServerContext(settings, solution, World, Facts, Judge, _supervisor);
        foreach (var id in All)
        {
            var node = World.AddNode($"n{id}", platform =>
            {
                _servers[id] = new Server(Node(id), platform, context);
                _servers[id].Start();
            });
            node.MessageHandler = (sender, message) => _servers[id].Receive(sender, message);
            run.Describe(node, () => _servers[id].Describe());
        }
    }

    public SimWorld World { get; }

    public Facts Facts { get; }

    public Judge Judge { get; }

    /// <summary>The ids of all servers.</summary>
    public IReadOnlyList<int> All { get; }

    /// <summary>The servers that are not cut off.</summary>
    public IReadOnlyList<int> Connected => [.. All.Except(CutOffServers)];

    public long Messages => _supervisor.Messages;

    private IReadOnlyList<int> CutOffServers { get; set; } = [];

    /// <summary>The latest life of a server.</summary>
    public Server this[int id] => _servers[id];

    public SimNode Node(int id) => World.Nodes[id - 1];

    public string NextCommand() => $"cmd{++_commands}";

    public void Fail(InvariantViolationException violation) => _supervisor.Fail(violation);

    /// <summary>Separates some servers from the other servers, and reconnects all that were cut off before.</summary>
    public void CutOff(params IReadOnlyList<int> ids)
    {
        Reconnect();
        CutOffServers = ids;
        World.Partition(ids.Select(Node), Connected.Select(Node));
    }

    /// <summary>Leaves the smallest majority. Raft as in the paper need not survive links that work one way.</summary>
    public void CutOffMinority()
    {
        var majority = _run.CutOffMinority([.. All.Select(Node)], isTotal: true);
        CutOffServers = [.. All.Where(id => !majority.Contains(Node(id)))];
    }

    public void Reconnect()
    {
        CutOffServers = [];
        World.Heal();
    }

    public void Restart(params IReadOnlyList<int> ids)
    {
        foreach (var id in ids)
            Node(id).Crash(isPowerLoss: true);
        foreach (var id in ids)
            Node(id).Start();
        RunFor(_pollInterval);
    }

    /// <summary>Offers new commands to a server, all at one moment.</summary>
    public void Offer(int id, int commands)
    {
        for (var count = 0; count < commands; count++)
            Node(id).Post(() => this[id].Offer(NextCommand()));
        RunFor(_pollInterval);
    }

    /// <summary>Delivers a message once more, as a network may do at any time.</summary>
    public void Repeat(int from, int to, object message) => Node(from).Post(() => Node(from).Send(Node(to), message));

    /// <summary>
    /// Lets a server's clock race until the server sends something, which on a follower begins an election. A jump
    /// would not do: it gives only one tick to a server that counts the ticks of a short timer.
    /// </summary>
    public void Hurry(int id)
    {
        const int Rate = 1000;
        var (server, clock, isRacing) = (this[id], Node(id).Time, true);
        clock.SetRate(Rate, 1);
        server.Sent += OnSent;
        World.After(ElectionRules.LongestTimeout / Rate, Stop);

        void OnSent(int to, object message) => Stop();

        void Stop()
        {
            server.Sent -= OnSent;
            if (isRacing)
                clock.SetRate(1, 1);
            isRacing = false;
        }
    }

    /// <exception cref="OperationCanceledException">The run has failed, so the scenario cannot go on.</exception>
    public void RunFor(TimeSpan duration)
    {
        World.RunFor(duration);
        if (World.Failure is not null)
            throw new OperationCanceledException();
    }

    /// <summary>Runs until a condition holds, and fails the run if that takes until the deadline.</summary>
    public void Await(Func<bool> condition, Rule rule, Func<string> whatIsMissing)
    {
        var end = World.Now + Deadline;
        do
        {
            if (World.Now >= end)
                Fail(rule.Broken($"The network has worked for {Deadline.TotalSeconds} s. {whatIsMissing()}"));
            RunFor(_pollInterval);
        }
        while (!condition());
    }

    private string Describe(int id)
    {
        if (!Node(id).IsRunning || !_servers.TryGetValue(id, out var server))
            return $"n{id}: down";
        return $"n{id}{(CutOffServers.Contains(id) ? " (cut off)" : "")}: {server.Describe()}";
    }
}
