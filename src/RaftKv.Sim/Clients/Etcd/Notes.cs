using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Settings;
using RaftKv.Sim.World;
using Pair = RaftKv.Etcd.Protocol.KeyValue;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>The shared state of a seed's clients, so that their requests meet the same keys and leases.</summary>
internal sealed class Notes(SimWorld world, EtcdMembers members, SpaceLog space, SeedConfiguration configuration)
{
    private readonly int[] _running = new int[Enum.GetValues<Activity>().Length];

    public SimWorld World => world;

    public EtcdMembers Members => members;

    public SpaceLog Space { get; set; } = space;

    public Witness Witness { get; } = new();

    public SeedConfiguration Configuration => configuration;

    public EtcdSettings Settings => configuration.Etcd!;

    public List<Exchange> Calls { get; } = [];

    /// <summary>The highest revision in a response.</summary>
    public long Revision { get; set; } = 1;

    /// <summary>The revision that all watches must reach before they end; 0 until it is known.</summary>
    public long FinalRevision { get; set; }

    /// <summary>Keys from responses, the latest last.</summary>
    public List<Pair> Pairs { get; } = [];

    /// <summary>The leases that were granted, or may have been, the latest last.</summary>
    public List<long> Leases { get; } = [];

    /// <summary>The permissions that roles have got, the latest last.</summary>
    public List<AuthRoleGrantPermissionRequest> Grants { get; } = [];

    /// <summary>The last password that somebody has tried to give each user, and the token for it.</summary>
    public Dictionary<string, Login> Logins { get; } = [];

    /// <summary>The server that the clients add to the cluster.</summary>
    public Consensus.Member? Newcomer { get; set; }

    /// <summary>When the faults end. Nobody knows beforehand how long an operator needs.</summary>
    public TimeSpan End { get; set; } =
        configuration.Operator is null ? configuration.Faults.Duration : TimeSpan.MaxValue;

    public bool HaveFaultsEnded => world.Now > End;

    public int Running(Activity activity) => _running[(int)activity];

    /// <summary>Begins work on the current loop. An exception fails the seed.</summary>
    public async void Begin(Activity activity, Func<Task> work)
    {
        _running[(int)activity]++;
        await work();
        _running[(int)activity]--;
    }

    public void Learn(Google.Protobuf.IMessage response)
    {
        Revision = Math.Max(Revision, response.Header.Revision);
        if (response is RangeResponse { Kvs: [.., var last] })
            Pairs.Add(last);
        else if (response is LeaseGrantResponse granted)
            Leases.Add(granted.ID);
    }
}

/// <summary>Work that goes on beside the other operations of its client.</summary>
internal enum Activity
{
    Caller,
    Watch,
    Observer,
    Renewals,
    Lock,
    Snapshot,
}
