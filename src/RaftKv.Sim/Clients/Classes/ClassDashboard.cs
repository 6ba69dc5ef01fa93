using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// A client that may only run queries, and that tries a command and a backup, too. Each of its visits opens a session.
/// </summary>
internal sealed class ClassDashboard : RepeatingFaults
{
    public const string Property = "a client of a class keeps to its permission";

    private const string Name = "dashboard";

    // In election time-outs.
    private const int TimeBetweenVisits = 8;
    private const int Patience = 2;

    private static readonly KvRequest _command = new(KvOperation.Call, nameof(Ledger.Undo));

    private static readonly ClassPermissions _permissions =
        new(new Dictionary<string, ClassPermission> { [Name] = ClassPermission.Query });

    private readonly SimCluster _cluster;
    private readonly TimeSpan _timeout;
    private readonly SimNode _host;

    /// <summary>Gives the servers their permissions. All other hosts have the certificate of a node.</summary>
    public ClassDashboard(SimWorld world, SimCluster cluster, TimeSpan electionTimeout)
        : base(world, electionTimeout * TimeBetweenVisits, Lanes.Cluster.Dashboard)
    {
        _cluster = cluster;
        _timeout = electionTimeout * Patience;
        _host = world.AddNode(Name, _ => { });
        cluster.Configure(options => options with { Permissions = _permissions });
        foreach (var machine in cluster.Machines)
            Certify(machine);
        cluster.MachineAdded += Certify;
    }

    public int OpenVisits { get; private set; }

    public override void Start()
    {
        _host.Start();
        base.Start();
    }

    public void Visit(string server)
    {
        if (_cluster.DoClientsPause)
            return;
        OpenVisits++;
        _host.Post(async () => await VisitAsync(server));
    }

    protected override void Strike() => Visit(_cluster.Addresses[Choose.Choose("server", _cluster.Addresses.Count)]);

    private static void Certify(Machine machine) =>
        machine.Hooks.Networks.Add((network, _) => new NamedPeers(network, host => host != Name, host => host));

    private async Task VisitAsync(string server)
    {
        var options = new ClerkOptions
        {
            Endpoints = [server],
            ClusterId = SimCluster.ClusterId,
            AttemptTimeout = _timeout,
            OperationTimeout = _timeout,
        };
        await using (var clerk = new Clerk(_host.Platform!, options))
        {
            await JudgeAsync("a command", isPermitted: false, clerk.ExecuteAsync(_command).AsTask());
            await using var backup = clerk.ReadSnapshotAsync(server).GetAsyncEnumerator();
            await JudgeAsync("a backup", isPermitted: false, backup.MoveNextAsync().AsTask());
            await JudgeAsync("a query", isPermitted: true, clerk.ExecuteAsync(HostedVersion.Question).AsTask());
        }

        OpenVisits--;
    }

    private async Task JudgeAsync(string name, bool isPermitted, Task call)
    {
        try
        {
            await call;
            if (!isPermitted)
                World.Fail(Property, $"{name} of a client that may only run queries has succeeded");
        }
        catch (ClerkException failure)
        {
            if (isPermitted && failure.Message.Contains(ClassPermissions.Denied, StringComparison.Ordinal))
                World.Fail(Property, $"{name} is refused: {failure.Message}");
        }
    }
}
