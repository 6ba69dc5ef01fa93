using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>
/// A lab whose servers are one Raft group, with any state machine. It has the checks of a sweep, and the functions with
/// which the MIT labs find a leader.
/// </summary>
/// <typeparam name="TResult">The result of a command.</typeparam>
internal abstract class GroupLab<TResult>(ulong seed, int servers, NetworkOptions? network = null)
    : Lab(seed, servers, network)
{
    /// <summary>The checks over all servers.</summary>
    public abstract ClusterChecks Checks { get; }

    /// <summary>The replica of a server; null while the server is down or recovers.</summary>
    public abstract Replica<TResult>? ReplicaOf(int server);

    /// <summary>A hash of the state of the server's state machine.</summary>
    public abstract ulong StateOf(int server);

    /// <summary>The consensus core of a server; null while the server is down or recovers.</summary>
    public Raft? RaftOf(int server) => ReplicaOf(server)?.Raft;

    /// <summary>The last index that the server has applied.</summary>
    public LogIndex AppliedBy(int server) => ReplicaOf(server)?.Applied ?? LogIndex.Zero;

    /// <summary>Finds the leader among the connected servers, within 5 s.</summary>
    public int CheckOneLeader()
    {
        for (var poll = 0; poll < 10; poll++)
        {
            Sleep(450 + Random(100));
            var leaders = Connected().Where(Leads).ToLookup(server => RaftOf(server)!.Term);
            if (leaders.FirstOrDefault(term => term.Count() > 1) is { } several)
                Fail($"term {several.Key} has {several.Count()} leaders");
            if (leaders.Count > 0)
                return leaders.MaxBy(term => term.Key)!.First();
        }

        Fail("no leader among the connected servers");
        return -1;
    }

    /// <summary>
    /// Waits until all servers run, follow one leader and can answer it. A server gives up a connection attempt over a
    /// dead link after 1 s, and tries again within 0.5 s.
    /// </summary>
    public int AwaitOneLeaderOfAll()
    {
        Sleep(1500);
        Await("one leader of all", () => Enumerable.Range(0, Servers).Select(server => RaftOf(server)?.Leader)
            .Distinct().ToArray() is [{ Value: > 0 } leader] && Leads(leader.Value - 1), 20 * ElectionTimeout);
        return Enumerable.Range(0, Servers).First(Leads);
    }

    /// <summary>Returns the term of all connected servers, which must be the same.</summary>
    public Term CheckTerms() => Assert.Single(Connected().Select(server => RaftOf(server)!.Term).Distinct());

    /// <summary>The servers that run and are connected.</summary>
    public IEnumerable<int> Connected() =>
        Enumerable.Range(0, Servers).Where(server => Network.IsConnected(server) && RaftOf(server) is not null);

    /// <summary>True if the server believes it leads.</summary>
    public bool Leads(int server) => RaftOf(server)?.Role == Role.Leader;

    /// <summary>
    /// Ends a scenario. After all faults are removed, the cluster must have one leader, equal logs and equal states
    /// within 20 election time-outs. Then a new write must be readable.
    /// </summary>
    public override void Finish()
    {
        Heal();
        var limit = 20 * ElectionTimeout;
        if (!IsWithin(limit, () => Unsettled() is null))
            Fail($"{Unsettled()}, {limit.TotalSeconds} s after all faults were removed");
        WriteAndReadBack();
        if (!IsWithin(limit, () => Unsettled() is null))
            Fail($"{Unsettled()}, {limit.TotalSeconds} s after the last write");
    }

    /// <summary>Writes a new value and checks it on all servers.</summary>
    protected abstract void WriteAndReadBack();

    private string? Unsettled()
    {
        var leaders = Enumerable.Range(0, Servers).Where(Leads).ToArray();
        if (leaders is not [var leader])
            return $"{leaders.Length} servers lead";
        var first = RaftOf(leader)!;
        return first.Configuration.IsJoint
            ? $"the configuration is joint, {first.Configuration}"
            : first.Configuration.Members.Select(member => Difference(member.Id.Value - 1))
                .FirstOrDefault(difference => difference is not null);

        string? Difference(int server)
        {
            if (RaftOf(server) is not { } raft)
                return $"n{server + 1} does not run";
            return raft.CommitIndex != raft.LastIndex || AppliedBy(server) != raft.CommitIndex
                ? $"{raft.Id} has applied {AppliedBy(server)} and committed {raft.CommitIndex} of {raft.LastIndex}"
                : (raft.LastIndex, raft.Term, raft.Leader) != (first.LastIndex, first.Term, first.Leader)
                ? $"{raft.Id} ends at index {raft.LastIndex} in term {raft.Term}, unlike {first.Id}"
                : !raft.Configuration.Equals(first.Configuration)
                ? $"{raft.Id} has the configuration {raft.Configuration}, not {first.Configuration}"
                : StateOf(server) != StateOf(leader) ? $"{raft.Id} has another state than {first.Id}" : null;
        }
    }
}
