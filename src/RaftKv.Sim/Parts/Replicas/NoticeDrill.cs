using RaftKv.Consensus;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Gives a replica each trouble that an operator must learn of. A cluster's checks notice a false line in the log,
/// but not a missing one.
/// </summary>
internal sealed class NoticeDrill(Rig rig)
{
    private static readonly TimeSpan _timeout = LabCluster.ElectionTimeout;

    private readonly LabReplica _lab = new(rig);

    public async Task RunAsync()
    {
        await _lab.StartAsync(members: 3);
        await LeadAsync();
        await FollowAsync();
        await RefuseAsync();
        await rig.SleepAsync(_timeout * 2);
        RequireLines("n3 was silent");
        rig.Host.Time.Skip(_timeout);
        await rig.SleepAsync(Rig.Moment);
        RequireLines("was not running");
    }

    private async Task LeadAsync()
    {
        await _lab.LeadAsync();
        RequireLines("n2 hands over", "is Candidate", "is Leader");
        await ExchangeHeartbeatsAsync(count: 5, follower: 2);
        RequireLines("got no answer from n3");
        await ExchangeHeartbeatsAsync(count: 1, follower: 3);
        RequireLines("sends entries to n3 again");
        _ = _lab.Replica.ProposeAsync(new byte[1]);
        await rig.SleepAsync(_timeout * 2);
        RequireLines("no quorum answered");
    }

    private async Task ExchangeHeartbeatsAsync(int count, int follower)
    {
        for (var heartbeats = 0; heartbeats < count; heartbeats++)
        {
            await _lab.AcknowledgeAsync(follower);
            await rig.SleepAsync(_lab.Raft.Options.HeartbeatInterval);
        }
    }

    private async Task FollowAsync()
    {
        var raft = _lab.Raft;
        LogEntry[] replacement = [new(raft.LastIndex, raft.Term.Next, EntryKind.NoOp, default)];
        var append = new AppendEntries(raft.LastIndex.Previous, raft.Term, raft.LastIndex, replacement);
        await _lab.ReceiveAsync(new Message(new NodeId(3), raft.Id, raft.Term.Next, 1, append));
        RequireLines($"removes its entries from {raft.LastIndex} on: n3", $"in term {raft.Term}; leader n3");
    }

    private async Task RefuseAsync()
    {
        var raft = _lab.Raft;
        var term = raft.Term;
        var far = new Term(long.MaxValue);
        var last = raft.LastIndex;
        var (claimedTerm, previous, cause) = rig.Any<(Term, SnapshotId, string)>(
            (term, new(last, term), $"it claims to lead term {term}, which n3 leads"),
            (far, new(last, term), $"its term {far} is too far"),
            (term.Next, new(last, term.Next), $"it contradicts entry {last}"),
            (term.Next, new(last.Next, far), $"impossible term or index {far}"));
        var heartbeat = new AppendEntries(previous.Index, previous.Term, default, default);
        await _lab.ReceiveAsync(new Message(new NodeId(2), raft.Id, claimedTerm, 1, heartbeat));
        RequireLines($"Refused a message from n2: {cause}");
    }

    /// <summary>Requires each text once in the lines since the last call.</summary>
    private void RequireLines(params string[] texts)
    {
        var lines = rig.Lines.ConvertAll(line => $"{line}");
        rig.Lines.Clear();
        foreach (var text in texts)
        {
            var count = lines.Count(line => line.Contains(text, StringComparison.Ordinal));
            rig.Equal($"the number of lines with '{text}'", count, 1);
        }
    }
}
