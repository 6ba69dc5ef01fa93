using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// Halts a rollout whose code has deleted what calls of the version in force still need. It stops this server, but only
/// while a majority with older code answers, so the cluster goes on without it.
/// </summary>
internal sealed class SkippedVersionGuard(
    Replica<KvResult> replica, KvStateMachine machine, MemberChannels channels, TimeProvider time)
{
    private readonly BackgroundJob _watching = new(replica.Background);
    private int _version;
    private string? _problem;
    private bool _mustServe;

    /// <summary>Why this server may be about to stop. A rollout must not take it for healthy meanwhile.</summary>
    public string? Undecided => _mustServe ? null : _problem;

    /// <summary>Whether this server may yet stop. Older code could not load its snapshots.</summary>
    public bool MayStop => _problem is not null;

    private Raft Raft => replica.Raft;

    private bool HasCaughtUp => Raft.Leader != NodeId.None && Raft.Log.Contains(replica.Applied, Raft.Term);

    /// <summary>Checks this code once for each version in force.</summary>
    public void Check()
    {
        var state = machine.State.Class;
        if (state.Version.Number == _version)
            return;
        _version = state.Version.Number;
        _problem = state.Object.Class.WhyTooNew(state.Version);
        _mustServe = false;
        if (_problem is not null)
            _watching.Start(WatchAsync);
    }

    private async Task WatchAsync(CancellationToken stopping)
    {
        while (_problem is not null)
        {
            var interval = _mustServe
                ? Raft.Options.ElectionTimeout * ClassMembers.TimeoutsBetweenQuestions
                : Raft.Options.HeartbeatInterval;
            await Task.Delay(interval, time, stopping);
            if (HasCaughtUp)
                await DecideAsync();
        }
    }

    private async Task DecideAsync()
    {
        var members = Raft.Configuration.Members;
        var others = members.Where(member => member.Id != Raft.Id).ToArray();
        List<ClassReport?> reports = [];
        foreach (var question in Array.ConvertAll(others, AskAsync))
            reports.Add(await question);
        var state = machine.State.Class;
        var isBehind = state.Version.Number > _version || reports.Any(report => report?.InForce > _version);
        if (isBehind || _problem is null)
            return;

        var own = state.Object.Class.Newest.Number;
        var older = others.Zip(reports).Count(one => one.First.Role == MemberRole.Voter && one.Second?.Code < own);
        var isMajorityOlder = 2 * older > members.Count(member => member.Role == MemberRole.Voter);
        // The next version needs the answer of this server to begin.
        var canNextBegin = reports.All(report => report?.Code > _version);
        // The connection to a member that is up may still be opening.
        var expectsMore = others.Zip(reports).Any(one => one.Second is null && channels.IsUp(one.First.Id));
        if (isMajorityOlder && !canNextBegin)
            replica.Fail(new IOException(_problem));
        else if (!expectsMore)
            _mustServe = true;
    }

    private Task<ClassReport?> AskAsync(Member member) =>
        ClassMembers.AskReportAsync(channels, member, Raft.Options.MemberCallTimeout);
}
