using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>Asks each member for its report on the class, outside the log, and reads them for the leader.</summary>
/// <remarks>The function <c>own</c> makes this server's own report.</remarks>
internal sealed class ClassMembers(
    Raft raft, MemberTable table, MemberChannels channels, BackgroundWork background, TimeProvider time,
    Func<ClassReport> own)
{
    /// <summary>The time between two questions to a member that answers, in election timeouts.</summary>
    public const int TimeoutsBetweenQuestions = 3;

    private readonly List<Peer> _peers = [];

    /// <summary>Raised when a member has answered.</summary>
    public event Action? Answered;

    /// <summary>Each member, with its last report; <see langword="null"/> if it does not answer.</summary>
    public IEnumerable<(Member Member, ClassReport? Report)> All =>
        raft.Configuration.Members.Select(member => (member, ReportOf(member.Id)));

    /// <summary>Whether each other member has answered, or has failed to.</summary>
    public bool HasAskedAll => raft.Configuration.Members.All(member => member.Id == raft.Id || WasAsked(member.Id));

    /// <returns><see langword="null"/> if the member does not answer in time.</returns>
    public static async Task<ClassReport?> AskReportAsync(
        MemberChannels channels, Member member, TimeSpan timeout, bool? noneIsSound = null)
    {
        var request = ClassReport.Question;
        if (noneIsSound is { } flag)
            request = request with { Value = new[] { Convert.ToByte(flag) } };
        var question = new KvCommand(request, default, new(1), new(1)) { Consistency = ReadConsistency.Stale };
        return ClassReport.In(await channels.AskAsync(member, question, timeout));
    }

    public ClassReport? ReportOf(NodeId member) => member == raft.Id ? own() : table.Class[member]?.Value;

    /// <summary>Asks the members whose reports are old or missing.</summary>
    /// <param name="isUrgent">Whether calls wait for a change of the reports.</param>
    /// <param name="noneIsSound">See <see cref="ClassAgreement.NoneIsSound"/>. The question tells the members.</param>
    public void Ask(bool isUrgent, bool noneIsSound)
    {
        Forget(peer => raft.Configuration.Find(peer.Id)?.Address != peer.Address);
        var interval = isUrgent
            ? raft.Options.HeartbeatInterval
            : raft.Options.ElectionTimeout * TimeoutsBetweenQuestions;
        foreach (var member in raft.Configuration.Members.Where(member => member.Id != raft.Id))
        {
            var peer = _peers.Find(known => known.Id == member.Id) ?? Add(member);
            if (ReportOf(peer.Id) is null || table.Clock[peer.Id] is not { } answer
                || time.GetElapsedTime(answer.Timestamp) >= interval)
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
            ? 2 * voters.Count(one => one.Report is not null) > voters.Length && _peers.All(one => WasAsked(one.Id))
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
            (voter.Id == raft.Id ? ownMs : ClockOf(voter.Id)) is { } clockMs
                ? $"{voter.Id.Name} has {ClassStamp.TimeOf(clockMs):u}"
                : $"{voter.Id.Name} does not answer";
    }

    /// <summary>Forgets the reports, because this server does not lead.</summary>
    public void ForgetAll() => Forget(_ => true);

    private void Forget(Predicate<Peer> isGone)
    {
        foreach (var peer in _peers.FindAll(isGone))
        {
            _peers.Remove(peer);
            table.Class.Forget(peer.Id);
            table.Clock.Forget(peer.Id);
        }
    }

    private bool WasAsked(NodeId member) => table.Class[member] is not null;

    /// <summary>Fills the beginning of a span with the known clocks of the voters.</summary>
    private (int Voters, int Known, bool ExpectsMore) ReadClocks(Span<long> clocks)
    {
        var (voters, known, expectsMore) = (0, 0, false);
        foreach (var member in raft.Configuration.Members.Where(member => member.Role == MemberRole.Voter))
        {
            voters++;
            if (member.Id == raft.Id)
                clocks[known++] = time.GetUtcNow().ToUnixTimeMilliseconds();
            else if (ClockOf(member.Id) is { } clock)
                clocks[known++] = clock;
            else
                expectsMore |= !WasAsked(member.Id);
        }

        return (voters, known, expectsMore);
    }

    /// <summary>Returns the least time on a member's clock: its last reading, plus the age of that reading.</summary>
    private long? ClockOf(NodeId member) => table.Clock[member] is { } read
        ? read.Value + (long)time.GetElapsedTime(read.Timestamp).TotalMilliseconds
        : null;

    private Peer Add(Member member)
    {
        _peers.Add(new Peer(member.Id, member.Address, new BackgroundJob(background)));
        return _peers[^1];
    }

    private async Task AskAsync(Member member, Peer peer, bool noneIsSound)
    {
        // The leader's own link tries to connect, so a second connection need not.
        var report = channels.IsReachable(peer.Id)
            ? await AskReportAsync(channels, member, raft.Options.MemberCallTimeout, noneIsSound)
            : null;
        if (!_peers.Contains(peer))
            return;
        table.Class.Note(peer.Id, report);
        if (report is null)
            return;
        table.Clock.Note(peer.Id, report.ClockMs, raft.Options.ElectionTimeout);
        Answered?.Invoke();
    }

    /// <summary>The questions to one member.</summary>
    private sealed record Peer(NodeId Id, string Address, BackgroundJob Question);
}
