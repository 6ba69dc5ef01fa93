using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Keeps each member's report on its class for the leader, which asks regularly, outside the log.</summary>
/// <remarks>The function <c>own</c> makes this server's own report.</remarks>
internal sealed class ClassMembers(
    Raft raft, MemberChannels channels, BackgroundWork background, TimeProvider time, Func<ClassReport> own)
{
    /// <summary>The time between two questions to a member that answers, in election timeouts.</summary>
    public const int TimeoutsBetweenQuestions = 3;

    /// <summary>For how many election timeouts the clock of a silent member still counts.</summary>
    private const int TimeoutsOfClock = 30;

    private readonly List<Peer> _peers = [];

    /// <summary>Raised when a member has answered.</summary>
    public event Action? Answered;

    /// <summary>Each member, with its last report; <see langword="null"/> if it does not answer.</summary>
    public IEnumerable<(Member Member, ClassReport? Report)> All =>
        raft.Configuration.Members.Select(member => (member, ReportOf(member.Id)));

    /// <summary>Whether each other member has answered, or has failed to.</summary>
    public bool HasAskedAll => raft.Configuration.Members.All(
        member => member.Id == raft.Id || _peers.Exists(peer => peer.Id == member.Id && peer.WasAsked));

    public ClassReport? ReportOf(NodeId member) =>
        member == raft.Id ? own() : _peers.Find(peer => peer.Id == member)?.Report;

    /// <summary>Asks the members whose reports are old or missing.</summary>
    /// <param name="isUrgent">Whether calls wait for a change of the reports.</param>
    /// <param name="noneIsSound">See <see cref="ClassAgreement.NoneIsSound"/>. The question tells the members.</param>
    public void Ask(bool isUrgent, bool noneIsSound)
    {
        _peers.RemoveAll(peer => raft.Configuration.Find(peer.Id)?.Address != peer.Address);
        var interval = isUrgent
            ? raft.Options.HeartbeatInterval
            : raft.Options.ElectionTimeout * TimeoutsBetweenQuestions;
        foreach (var member in raft.Configuration.Members.Where(member => member.Id != raft.Id))
        {
            var peer = _peers.Find(known => known.Id == member.Id) ?? Add(member);
            if (peer.Report is null || time.GetElapsedTime(peer.AnsweredAt) >= interval)
                peer.Question.Start(_ => AskAsync(member, peer, noneIsSound));
        }
    }

    /// <summary>The newer version that all members have; <see langword="null"/> while some have not said.</summary>
    /// <param name="isNew">
    /// Whether the class has no data. A new cluster must not wait for its last member, so a majority is enough then.
    /// </param>
    /// <returns><see cref="HostedVersion.None"/> if the version in force must stay.</returns>
    public HostedVersion? NextVersion(bool isNew)
    {
        var all = All.ToArray();
        var reports = all.Select(one => one.Report).OfType<ClassReport>().ToArray();
        var voters = all.Where(one => one.Member.Role == MemberRole.Voter).ToArray();
        var isEnough = isNew
            ? 2 * voters.Count(one => one.Report is not null) > voters.Length && _peers.TrueForAll(one => one.WasAsked)
            : reports.Length == all.Length;
        if (!isEnough)
            return null;
        // The older code may be needed for the repair, and could not start after a new version.
        // If all differ, the new version may be the repair.
        if (Array.Exists(reports, report => report.Differs) && Array.Exists(reports, report => !report.Differs))
            return HostedVersion.None;
        var next = reports.Append(own()).MinBy(report => report.Newer.Number)!.Newer;
        // A member shows that its code fits the version in force by running it.
        var allAgree = Array.TrueForAll(
            reports, one => one.InForce == own().InForce && (one.Newer.Number > next.Number || one.Newer == next));
        return allAgree ? next : HostedVersion.None;
    }

    /// <inheritdoc cref="MajorityClock.TimeMs"/>
    public long? TimeMs()
    {
        Span<long> clocks = stackalloc long[raft.Configuration.Members.Count];
        var (voters, known, expectsMore) = ReadClocks(clocks);
        return MajorityClock.TimeMs(clocks[..known], voters, expectsMore);
    }

    /// <inheritdoc cref="MajorityClock.LagMs"/>
    public long LagMs(long loggedMs)
    {
        Span<long> clocks = stackalloc long[raft.Configuration.Members.Count];
        var (voters, known, _) = ReadClocks(clocks);
        return MajorityClock.LagMs(clocks[..known], voters, loggedMs);
    }

    /// <summary>Says what the clock of each voter shows, for a message.</summary>
    public string DescribeClocks()
    {
        var ownMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var voters = raft.Configuration.Members.Where(member => member.Role == MemberRole.Voter);
        return string.Join(", ", voters.Select(Describe));

        string Describe(Member voter) =>
            (voter.Id == raft.Id ? ownMs : ClockOf(_peers.Find(peer => peer.Id == voter.Id))) is { } clockMs
                ? $"{voter.Id.Name} has {ClassStamp.TimeOf(clockMs):u}"
                : $"{voter.Id.Name} does not answer";
    }

    /// <summary>Forgets the reports, because this server does not lead.</summary>
    public void ForgetAll() => _peers.Clear();

    /// <summary>Fills the beginning of a span with the known clocks of the voters.</summary>
    private (int Voters, int Known, bool ExpectsMore) ReadClocks(Span<long> clocks)
    {
        var (voters, known, expectsMore) = (0, 0, false);
        foreach (var member in raft.Configuration.Members.Where(member => member.Role == MemberRole.Voter))
        {
            voters++;
            var peer = _peers.Find(one => one.Id == member.Id);
            if (member.Id == raft.Id)
                clocks[known++] = time.GetUtcNow().ToUnixTimeMilliseconds();
            else if (ClockOf(peer) is { } clock)
                clocks[known++] = clock;
            else
                expectsMore |= peer is not { WasAsked: true };
        }

        return (voters, known, expectsMore);
    }

    /// <summary>Returns the least time on a member's clock: its last reading, plus the age of that reading.</summary>
    private long? ClockOf(Peer? peer)
    {
        if (peer?.ClockMs is not { } read)
            return null;
        var age = time.GetElapsedTime(peer.AnsweredAt);
        return age < raft.Options.ElectionTimeout * TimeoutsOfClock ? read + (long)age.TotalMilliseconds : null;
    }

    private Peer Add(Member member)
    {
        _peers.Add(new Peer(member.Id, member.Address, new BackgroundJob(background)));
        return _peers[^1];
    }

    private async Task AskAsync(Member member, Peer peer, bool noneIsSound)
    {
        // The leader's own link tries to connect, so a second connection need not.
        if (!channels.IsReachable(peer.Id))
        {
            peer.Report = null;
            peer.WasAsked = true;
            return;
        }

        peer.Report = await ClassReport.AskAsync(channels, member, raft.Options.MemberCallTimeout, noneIsSound);
        peer.WasAsked = true;
        if (peer.Report is null || !_peers.Contains(peer))
            return;
        peer.AnsweredAt = time.GetTimestamp();
        peer.ClockMs = peer.Report.ClockMs;
        Answered?.Invoke();
    }

    private sealed record Peer(NodeId Id, string Address, BackgroundJob Question)
    {
        public ClassReport? Report { get; set; }

        public long? ClockMs { get; set; }

        public long AnsweredAt { get; set; }

        public bool WasAsked { get; set; }
    }
}
