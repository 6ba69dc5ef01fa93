using Labs.Rules;

namespace Labs.Simulation;

/// <summary>The stages of all labs, in the order in which they run.</summary>
internal static class Stages
{
    private const int SnapshotEvery = 10;

    public static IReadOnlyList<string> LabNames { get; } =
        ["election", "replication", "persistence", "snapshots", "a key-value service"];

    public static IReadOnlyList<Stage> All { get; } =
    [
        new("1.1", "three servers elect a leader", (_, progress, _) => progress.AwaitLeader(forSeconds: 0)),
        new("1.2", "the leader stays while nothing fails", KeepLeader),
        new("1.3", "a leader that is cut off is replaced, and follows when it returns", ReplaceLeader),
        new("1.4", "three of five servers elect a leader, and two do not", ElectInMajority) { Servers = 5 },
        new("1", "lost and late messages, partitions and pauses"),
        new("2.1", "all servers apply a command", (_, progress, _) => progress.AwaitCommand()),
        new("2.2", "all servers apply ten commands that came at once", ApplyMany),
        new("2.3", "a follower that was cut off catches up", CatchUp),
        new("2.4", "a new leader replaces the entries that the old one could not commit", ReplaceEntries),
        new("2.5", "a candidate that cannot win does not keep the others from an election", OutlastCandidate),
        new("2.6", "a server leads again, and gets a reply from its earlier term", LeadAgain) { Servers = 5 },
        new("2", "the same faults, with commands"),
        new("3.1", "all servers restart, and keep their commands", RestartAll),
        new("3.2", "a restarted follower carries a command to the next leader", CarryCommand),
        new("3", "the same faults, with crashes"),
        new("4.1", "snapshots keep the logs short", KeepLogsShort) { SnapshotEvery = SnapshotEvery },
        new("4.2", "a follower that was cut off gets a snapshot", CatchUp) { SnapshotEvery = SnapshotEvery },
        new("4.3", "all servers restart from their snapshots", RestartAll) { SnapshotEvery = SnapshotEvery },
        new("4", "the same faults, with snapshots"),
        new("5.1", "a client reads what it has put and appended", (_, _, clients) => WriteAndRead(clients)),
        new("5.2", "a request whose answer is lost takes effect once", LoseAnswer),
        new("5.3", "the keys survive snapshots and a restart", KeepKeys) { SnapshotEvery = 3 },
        new("5", "the same faults, with three clients"),
    ];

    public static Stage Named(string id) => All.FirstOrDefault(stage => stage.Id == id)
        ?? throw new InvalidDataException($"There is no stage {id}.");

    private static void KeepLeader(Cluster cluster, Progress progress, Clients clients)
    {
        const int MostMessagesInOneSecond = 1000;
        progress.AwaitLeader(forSeconds: 3);
        var before = cluster.Messages;
        cluster.RunFor(TimeSpan.FromSeconds(1));
        var sent = cluster.Messages - before;
        if (sent > MostMessagesInOneSecond)
            cluster.Fail(Rule.NoFlood.Broken($"Three idle servers send {sent} messages in one second."));
        progress.AwaitLeader(forSeconds: 10);
    }

    private static void ReplaceLeader(Cluster cluster, Progress progress, Clients clients)
    {
        // In later rounds, former leaders must stand for election again.
        for (var round = 0; round < 4; round++)
        {
            cluster.CutOff(progress.AwaitLeader());
            progress.AwaitLeader();
            cluster.Reconnect();
        }

        progress.AwaitLeader(forSeconds: 3);
    }

    private static void ElectInMajority(Cluster cluster, Progress progress, Clients clients)
    {
        var leader = progress.AwaitLeader();
        cluster.CutOff(leader, FollowerOf(cluster, leader));
        leader = progress.AwaitLeader();
        cluster.CutOff([.. cluster.All.Where(id => id != leader).Take(2)]);
        progress.AwaitLeader(forSeconds: 3);
        cluster.Reconnect();
        progress.AwaitLeader();
    }

    private static void ApplyMany(Cluster cluster, Progress progress, Clients clients)
    {
        cluster.Offer(progress.AwaitLeader(), commands: 10);
        progress.AwaitCommand();
    }

    private static void CatchUp(Cluster cluster, Progress progress, Clients clients)
    {
        progress.AwaitCommand();
        cluster.CutOff(FollowerOf(cluster, progress.AwaitLeader()));
        cluster.Offer(progress.AwaitLeader(), commands: 25);
        progress.AwaitCommand();
        cluster.Reconnect();
        progress.AwaitCatchUp();
    }

    private static void ReplaceEntries(Cluster cluster, Progress progress, Clients clients)
    {
        progress.AwaitCommand();
        var oldLeader = progress.AwaitLeader();
        cluster.CutOff(oldLeader);
        cluster.Offer(oldLeader, commands: 8);
        cluster.Offer(progress.AwaitLeader(), commands: 3);
        progress.AwaitCommand();
        // The old leader's log is the longer one now, but it must not win.
        cluster.CutOff(progress.AwaitLeader());
        progress.AwaitCommand();
        cluster.Reconnect();
        progress.AwaitCatchUp();
    }

    /// <summary>
    /// The request is repeated within its term. New terms alone would also delay a correct server that resets its timer
    /// when it steps down, and they come so seldom that the mistake would win an election by chance.
    /// </summary>
    private static void OutlastCandidate(Cluster cluster, Progress progress, Clients clients)
    {
        progress.AwaitCommand();
        var candidate = FollowerOf(cluster, progress.AwaitLeader());
        cluster.CutOff(candidate);
        progress.AwaitCommand();
        var leader = progress.AwaitLeader();
        var voter = FollowerOf(cluster, leader);
        Envelope? request = null;
        cluster[candidate].Sent += (to, message) =>
        {
            if (to == voter && message is Envelope { Request: RequestVote, Reply: null } latest)
                request = latest;
        };
        cluster.RunFor(ElectionRules.LongestTimeout);
        cluster.CutOff(leader);
        RepeatRequest();
        progress.AwaitLeader();

        void RepeatRequest()
        {
            if (request is not null)
                cluster.Repeat(candidate, voter, request);
            cluster.World.After(TimeSpan.FromMilliseconds(50), RepeatRequest);
        }
    }

    /// <summary>Random faults seldom delay a reply until its entries are gone and its server leads again.</summary>
    private static void LeadAgain(Cluster cluster, Progress progress, Clients clients)
    {
        var first = progress.AwaitLeader();
        var follower = FollowerOf(cluster, first);
        var reply = AcknowledgeInMinority(cluster, first, follower);
        progress.AwaitCommand();
        cluster.Reconnect();
        progress.AwaitCatchUp();

        // With pre-vote, a hurried server does not win, and only chance can elect it.
        for (var round = 0; round < 20 && progress.AwaitLeader() is var leader && leader != first; round++)
        {
            cluster.CutOff(leader);
            cluster.Hurry(first);
        }

        cluster.Reconnect();
        if (reply is not null)
            cluster.Repeat(follower, first, reply);
        progress.AwaitCommand();
    }

    /// <summary>Cuts two servers off, and lets one replicate commands to the other.</summary>
    /// <returns>The reply that acknowledges the most entries; null: there is none.</returns>
    private static Envelope? AcknowledgeInMinority(Cluster cluster, int leader, int follower)
    {
        (Envelope? Reply, int Index) highest = (null, 0);
        cluster.CutOff(leader, follower);
        cluster[follower].Sent += Keep;
        cluster.Offer(leader, commands: 25);
        cluster.RunFor(ElectionRules.LongestTimeout);
        cluster[follower].Sent -= Keep;
        return highest.Reply;

        void Keep(int to, object message)
        {
            if (message is not Envelope { Request: AppendEntries request, Reply: AppendEntriesReply result } reply)
                return;
            var index = request.PrevLogIndex + request.Entries.Count;
            if (to == leader && result.Success && index > highest.Index)
                highest = (reply, index);
        }
    }

    private static void RestartAll(Cluster cluster, Progress progress, Clients clients)
    {
        cluster.Offer(progress.AwaitLeader(), commands: 15);
        progress.AwaitCommand();
        cluster.Restart(cluster.All);
        progress.AwaitCommand();
    }

    private static void CarryCommand(Cluster cluster, Progress progress, Clients clients)
    {
        cluster.CutOff(FollowerOf(cluster, progress.AwaitLeader()));
        progress.AwaitCommand();
        var leader = progress.AwaitLeader();
        cluster.Restart(FollowerOf(cluster, leader));
        cluster.CutOff(leader);
        progress.AwaitCommand();
    }

    private static void KeepLogsShort(Cluster cluster, Progress progress, Clients clients)
    {
        for (var round = 0; round < 8; round++)
        {
            cluster.Offer(progress.AwaitLeader(forSeconds: 0), commands: 5);
            progress.AwaitCommand();
        }

        foreach (var id in cluster.All)
        {
            var log = cluster.Facts.Stored(id).Log;
            var entries = log.LastIndex - log.Snapshot.LastIncludedIndex;
            if (entries > 3 * SnapshotEvery)
                cluster.Fail(Rule.ShortLog.Broken($"After several calls of Compact, n{id} stores {entries} entries."));
        }
    }

    private static void WriteAndRead(Clients clients)
    {
        clients.ReadAllKeys();
        foreach (var operation in (KvOperation[])[KvOperation.Append, KvOperation.Put, KvOperation.Append])
        {
            clients.Run(operation, "x");
            clients.ReadAllKeys();
        }
    }

    private static void LoseAnswer(Cluster cluster, Progress progress, Clients clients)
    {
        clients.All[0].LosesNextAnswer = true;
        clients.Run(KvOperation.Append, "x");
        clients.All[0].LosesNextAnswer = true;
        clients.ReadAllKeys();
    }

    private static void KeepKeys(Cluster cluster, Progress progress, Clients clients)
    {
        WriteAndRead(clients);
        cluster.Restart(cluster.All);
        clients.ReadAllKeys();
    }

    private static int FollowerOf(Cluster cluster, int leader) => cluster.Connected.First(id => id != leader);
}

/// <summary>One line in the output of a lab.</summary>
/// <param name="Id">The lab and the number of a calm scenario, such as "2.1"; for random faults, the lab alone.</param>
/// <param name="Title">What happens.</param>
/// <param name="Script">The calm scenario; null: random faults.</param>
internal sealed record Stage(string Id, string Title, Action<Cluster, Progress, Clients>? Script = null)
{
    public int Lab => Id[0] - '0';

    public int Servers { get; init; } = 3;

    public int SnapshotEvery { get; init; }
}
