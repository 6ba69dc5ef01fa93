using RaftKv.Consensus;
using RaftKv.Storage;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Keeps a suspect state from spreading. Such a leader hands over to a sound voter, and holds its snapshots back until
/// it has looked for one. If none can take over, the group needs this leader. Then a follower gets the suspicion
/// together with the snapshot. All times are in ticks.
/// </summary>
/// <remarks>
/// The election priority stays as it is. If all servers are suspect, a lower one would only slow each election down.
/// </remarks>
internal sealed class SuspectTransfers(
    IReplica replica, Raft raft, Persister persister, ReplicaPeers peers, TimeProvider time)
{
    /// <summary>For so many election timeouts, the leader waits for a sound voter that still catches up.</summary>
    private const int TimeoutsOfSearch = 10;

    private const int TimeoutsBetweenSearches = 3;
    private const int MostDoublings = 8;

    private Task? _search;
    private Term _searchedTerm;
    private long _nextSearchAt;
    private int _handOvers;
    private SuspectSnapshot? _announced;

    private LogIndex Entry => persister.Suspicion.Entry;

    private long Timeout => raft.Options.ElectionTimeout.Ticks;

    public void TurnEnded()
    {
        if (Entry > LogIndex.Zero && Leads(raft.Term) && _search is null && raft.Now >= _nextSearchAt)
            replica.Background.Run(_ => SearchOnceAsync());
    }

    /// <summary>Waits until a chunk may go to a follower, and tells that follower if it is suspect.</summary>
    public async Task BeforeSendingAsync(SnapshotRead read, SnapshotId snapshot)
    {
        if (Entry == LogIndex.Zero || snapshot.Index < Entry)
            return;
        while (Leads(read.Term) && _searchedTerm != read.Term)
            await SearchOnceAsync();
        if (Leads(read.Term))
            peers.SendAboutCommand(read.To, new SuspectSnapshot(read.Term, snapshot.Index, Entry));
    }

    /// <summary>Notes the leader's warning. It comes before each chunk.</summary>
    public void Receive(SuspectSnapshot warning) => _announced = warning;

    /// <summary>Marks a suspect snapshot before its last chunk makes it durable.</summary>
    /// <exception cref="DiskFullException">The disk has no room for the mark.</exception>
    public Task BeforeStoringAsync(Term term, in InstallSnapshot chunk) =>
        _announced is { } warning && (warning.Term, warning.Snapshot) == (term, chunk.Snapshot.Index)
        && chunk.Offset + chunk.Data.Length == chunk.TotalBytes
            ? persister.MarkAsync(chunk.Snapshot, warning.Entry)
            : Task.CompletedTask;

    private bool Leads(Term term) => !replica.IsStopped && raft.Role == Role.Leader && raft.Term == term;

    private Task SearchOnceAsync() => _search ??= SearchAsync(raft.Term);

    private async Task SearchAsync(Term term)
    {
        // The caller may be in the middle of a turn, and has yet to store this task.
        await Task.Yield();
        var pause = TimeoutsBetweenSearches * Timeout;
        if (await FindSuccessorAsync(term) is var successor && successor != NodeId.None)
        {
            // A hand-over that fails or comes back stops the writes for a moment, so they get rarer.
            pause <<= Math.Min(_handOvers++, MostDoublings);
            replica.Notices.LeavesAsSuspect(successor);
            await replica.TransferAsync(successor);
        }

        _searchedTerm = term;
        _nextSearchAt = raft.Now + pause;
        _search = null;
    }

    /// <returns>None if no sound voter can take over.</returns>
    private async Task<NodeId> FindSuccessorAsync(Term term)
    {
        var deadline = raft.Now + (TimeoutsOfSearch * Timeout);
        HashSet<NodeId> suspects = [];
        while (Leads(term) && raft.Now < deadline && peers.Others is { } others)
        {
            Progress[] voters = [.. raft.Followers.Where(each => MayCatchUp(each) && !suspects.Contains(each.Id))];
            if (voters.Length == 0)
                break;
            var committed = raft.CommitIndex;
            foreach (var voter in voters.OrderByDescending(raft.AnswersInTime))
            {
                var status = await others.AskStatusAsync(voter.Id, raft.Options.MemberCallTimeout);
                if (status is { IsSuspect: true })
                    suspects.Add(voter.Id);
                else if (status?.Leader == raft.Id && Leads(term) && IsReady(voter, committed))
                    return voter.Id;
            }

            await Task.Delay(raft.Options.HeartbeatInterval, time);
        }

        return NodeId.None;
    }

    /// <summary>Whether a voter answers, and needs nothing but entries.</summary>
    private bool MayCatchUp(Progress follower) => raft.Configuration.IsVoter(follower.Id) && !follower.IsBlank
        && follower.State != ReplicationState.Snapshot && raft.Now - follower.AnsweredAt < Timeout
        && raft.ConditionOf(follower) != MemberCondition.Stuck;

    /// <summary>A voter that still applies its log would answer nobody, and may yet become suspect.</summary>
    private bool IsReady(Progress voter, LogIndex committed) =>
        voter.Match >= committed && raft.ConditionOf(voter) == MemberCondition.Current;
}
