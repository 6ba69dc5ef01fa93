using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Lets the leader compare the hash of its state with those of the other members, and raise the alarm CORRUPT if they
/// differ after the same entry.
/// </summary>
internal sealed partial class StateComparison(
    Replica<KvResult> replica, MemberChannels channels, KvProposer proposer, TimeProvider time, TimeSpan interval,
    ILogger log)
{
    /// <summary>How often a comparison is tried while a member that is up does not answer.</summary>
    private const int Attempts = 5;

    private readonly BackgroundJob _comparing = new(replica.Background);
    private long _began = time.GetTimestamp();

    /// <summary>The time until the next comparison is due.</summary>
    public TimeSpan UntilNextCheck =>
        interval == TimeSpan.Zero ? TimeSpan.MaxValue : interval - time.GetElapsedTime(_began);

    /// <summary>Compares the states if that is due. Call it in time while this member leads.</summary>
    public void Check()
    {
        if (UntilNextCheck <= TimeSpan.Zero)
            _comparing.Start(RunAsync);
    }

    [LoggerMessage(
        LogLevel.Warning,
        "{Leader} cannot compare its data with {Member}, which follows it, but does not answer on a second connection. "
        + "Check the name server, and that node's limit of connections",
        EventName = "NotCompared")]
    private static partial void LogNotCompared(ILogger logger, NodeId leader, NodeId member);

    private async Task RunAsync(CancellationToken stopping)
    {
        var raft = replica.Raft;
        var pause = interval < raft.Options.MemberCallTimeout ? interval : raft.Options.MemberCallTimeout;
        var silent = await CompareAllAsync(stopping);
        // The next comparison may be so far away that the connection which is opening now has closed again.
        for (var attempt = 1; attempt < Attempts && silent.Count > 0; attempt++)
        {
            await Task.Delay(pause, time, stopping);
            if (raft.Role != Role.Leader)
                return;
            silent = [.. silent.Intersect(await CompareAllAsync(stopping))];
        }

        silent.ForEach(member => LogNotCompared(log, raft.Id, member));
    }

    /// <returns>The members that are up, but have not answered.</returns>
    private async Task<List<NodeId>> CompareAllAsync(CancellationToken stopping)
    {
        _began = time.GetTimestamp();
        var raft = replica.Raft;
        // All are compared with the same state. If the leader's changed in between, some would seem to agree with it.
        var hashes = replica.Applier.Hashes;
        var answers = raft.Configuration.Members.Where(member => member.Id != raft.Id)
            .Select(member => (member.Id, channels.AskStatusAsync(member, raft.Options.MemberCallTimeout))).ToArray();
        List<(NodeId Member, bool Differs)> compared = [];
        List<NodeId> silent = [];
        foreach (var (member, answer) in answers)
        {
            if (await answer is not { } status)
                silent.Add(member);
            else if (Differs(status, hashes) is { } differs)
                compared.Add((member, differs));
        }

        var odd = compared.Where(member => member.Differs).Select(member => member.Member).ToList();
        // A leader with which nobody agrees is the suspect. Of only two members, either may be the damaged one.
        if (odd.Count > 0 && odd.Count == compared.Count)
            odd = [odd.Count > 1 ? raft.Id : NodeId.None];
        foreach (var member in odd)
        {
            if (!stopping.IsCancellationRequested && raft.Role == Role.Leader)
                await proposer.RaiseAsync(KvAlarmKind.Corrupt, member);
        }

        return silent.FindAll(channels.IsUp);
    }

    /// <summary>Whether a member's hash differs at the last entry for which both have one.</summary>
    /// <returns><see langword="null"/> if there is no such entry.</returns>
    private static bool? Differs(ServerStatus member, IReadOnlyList<StateHash> hashes)
    {
        var differences = hashes.Join(
            member.Hashes, own => own.Index, other => other.Index, (own, other) => own.Hash != other.Hash).ToList();
        return differences is [.., var differs] ? differs : null;
    }
}
