using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Lets a member without a leader ask the others whether they have removed it while it was down or cut off. No leader
/// would ever tell it.
/// </summary>
internal sealed class RemovalCheck : IDisposable
{
    /// <summary>An ordinary election ends earlier.</summary>
    private const int TimeoutsBetweenQuestions = 3;

    private readonly Replica<KvResult> _replica;
    private readonly MemberChannels _channels;
    private readonly BackgroundJob _asking;
    private readonly ITimer _timer;
    private bool _isArmed;

    public RemovalCheck(Replica<KvResult> replica, MemberChannels channels, TimeProvider time)
    {
        _replica = replica;
        _channels = channels;
        _asking = new BackgroundJob(replica.Background);
        _timer = time.CreateIdleTimer(OnTimer);
        replica.Notices.Changed += UpdateTimer;
        UpdateTimer();
    }

    /// <summary>Whether another member has shown that the removal of this one is committed.</summary>
    public bool IsRemoved { get; private set; }

    private Raft Raft => _replica.Raft;

    private bool KnowsOfRemoval => IsRemoved || (Raft.IsRemoved && Raft.ConfigurationIndex <= Raft.CommitIndex);

    /// <summary>A node that waits to be added knows no others.</summary>
    private bool IsInDoubt => Raft.Leader == NodeId.None && !Raft.IsBlank && !KnowsOfRemoval && !_replica.IsStopped;

    public void Dispose() => _timer.Dispose();

    private void UpdateTimer()
    {
        if (_isArmed == IsInDoubt)
            return;
        _isArmed = IsInDoubt;
        if (_isArmed)
            _timer.FireIn(Raft.Options.ElectionTimeout * TimeoutsBetweenQuestions);
        else
            _timer.Stop();
    }

    private void OnTimer()
    {
        _isArmed = false;
        if (IsInDoubt)
            _asking.Start(_ => AskAsync());
        UpdateTimer();
    }

    private async Task AskAsync()
    {
        // The others may have been replaced, too, by new members at the same addresses.
        var answers = Raft.Configuration.Members.Where(member => member.Id != Raft.Id)
            .Select(member => _channels.AskStatusAsync(member.Address, Raft.Options.MemberCallTimeout)).ToArray();
        foreach (var answer in answers)
        {
            if (await answer is not { } status || !ShowsRemoval(status))
                continue;
            IsRemoved = true;
            _replica.Notices.MissedRemoval();
            return;
        }
    }

    /// <summary>Ids are never used twice, so a committed configuration that has passed this one is final.</summary>
    private bool ShowsRemoval(ServerStatus status) => status.ConfigurationIndex <= status.Commit
        && status.Configuration.HighestId >= Raft.Id && status.Configuration.Find(Raft.Id) is null;
}
