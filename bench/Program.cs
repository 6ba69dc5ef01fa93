using System.Globalization;
using RaftKv.Bench;
using RaftKv.Bench.Comparison;

const string Usage = """
    Usage: waiters ENDPOINTS  the gets of a Clerk of a running store, while 10,000 of its callers wait for 50 locks
           class [SECONDS]    commands of a replicated class against puts, in turns of 2 s on three servers
           class-state [N]    the pauses of a class with a million objects, without and with its shadow
           class-kill [N]     three servers of a class with 300,000 objects and shadows, under load, with a kill
           class-upgrade [N]  the same servers: one installs a snapshot, and two versions change the fields
           class-limit [MB]   snapshots and exceptions of a class with a state of 50 MB, on three processes
           full PROGRAM serve|etcd [MIB[:KEYS]...]  fills three members with so much memory, and operates them
                                     The default is 1024:1000000 600 300. Without KEYS, it writes until they refuse
           shards PROGRAM     1, 8 and 64 shards: the CPU time of a put, and how much three and six nodes hold
           peers PROGRAM [ROUNDS [WORD...]]  RaftKv, etcd and Redis in turns; needs etcd and redis-server in the PATH
                                     WORD chooses systems (clerk, api, etcd, redis), operations (put, get)
                                     and parts (leader, single, follower, failover, kubernetes, narrow, memory,
                                     long, restart, join, rolling).
                                     The absolute path of another build adds that to the systems
           etcd CASE PROGRAM...      the etcd API of several builds, or of "etcd", in turns
                                     CASE: renewals, watchers or delete
           etcd gets OLD NEW         the CPU time and bytes for gets and puts through the etcd API of two builds
           etcd pauses KEYS PROGRAM...  the longest pause of a small get beside each heavy request
    """;

if (args is ["etcd", "gets", var oldProgram, var newProgram])
{
    await EtcdGetBench.RunAsync(oldProgram, newProgram);
    return 0;
}

if (args is ["full", _, "serve" or "etcd", ..])
{
    await FullStoreBench.RunAsync(args[1], isEtcd: args[2] == "etcd", rows: args[3..]);
    return 0;
}

if (args is ["etcd", "pauses", var count, _, ..] && int.TryParse(count, CultureInfo.InvariantCulture, out var keys)
    && keys >= PauseBench.FewestKeys)
{
    await PauseBench.RunAsync(keys, args[3..]);
    return 0;
}

if (args is ["etcd", var name, _, ..] && EtcdBench.Cases.ContainsKey(name))
{
    await EtcdBench.RunAsync(name, args[2..]);
    return 0;
}

if (args is ["shards", var node])
{
    await ShardBench.RunAsync(node);
    return 0;
}

if (args is ["waiters", var endpoints])
{
    await WaiterBench.RunAsync(endpoints, count: 10_000);
    return 0;
}

if (args is ["peers", var program, .. var words] && words.Skip(1).All(PeerBench.IsChoice)
    && int.TryParse(words.FirstOrDefault("5"), CultureInfo.InvariantCulture, out var rounds) && rounds > 0)
{
    await PeerBench.RunAsync(program, rounds, [.. words.Skip(1)]);
    return 0;
}

var number = 0.0;
if (args.Length is 0 or > 2 || (args.Length == 2
    && !(double.TryParse(args[1], CultureInfo.InvariantCulture, out number) && number > 0)))
{
    Console.Error.WriteLine(Usage);
    return 2;
}

switch (args[0])
{
    case "class":
        await ClassBench.RunAsync(TimeSpan.FromSeconds(number > 0 ? number : 2));
        return 0;
    case "class-state":
        await ClassStateBench.MeasurePausesAsync(number > 0 ? (int)number : 1_000_000);
        return 0;
    case "class-kill":
        await ClassStateBench.KillLeaderAsync(number > 0 ? (int)number : 300_000);
        return 0;
    case AccountsProcess.Command:
        await AccountsProcess.ServeAsync();
        return 0;
    case "class-upgrade":
        await ClassStateBench.UpgradeAsync(number > 0 ? (int)number : 300_000);
        return 0;
    case "class-limit":
        await ClassLimitBench.RunAsync(number > 0 ? (int)number : 50);
        return 0;
    default:
        Console.Error.WriteLine(Usage);
        return 2;
}
