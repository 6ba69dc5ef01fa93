using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Hands the leadership over while the leader's state machine waits for disk space. If no other voter is free of
/// faults, as when equal disks have filled together, the leader stays.
/// </summary>
internal sealed class WaitingMachineLeader<TResult>(Replica<TResult> replica, IOtherMembers? others)
{
    private long _nextAttemptAt = long.MinValue;
    private bool _isTransferring;

    private Raft Raft => replica.Raft;

    /// <summary>Asks the voters, but only once in an election timeout.</summary>
    public void TryHandOver()
    {
        if (others is null || Raft.Role != Role.Leader || replica.IsStopped || replica.Clock < _nextAttemptAt)
            return;
        _nextAttemptAt = replica.Clock + Raft.Options.ElectionTimeout.Ticks;
        foreach (var member in Raft.Configuration.Members)
        {
            if (member.Id != Raft.Id && member.Role == MemberRole.Voter)
                replica.Background.Run(_ => OfferAsync(others, member.Id));
        }
    }

    private async Task OfferAsync(IOtherMembers members, NodeId voter)
    {
        var status = await members.AskStatusAsync(voter, Raft.Options.MemberCallTimeout);
        if (status is not { Faults.Count: 0 } || status.Applied < replica.Applied || _isTransferring)
            return;
        _isTransferring = true;
        await replica.TransferAsync(voter);
        _isTransferring = false;
    }
}
