using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>
/// Keeps the cluster's <see cref="MemberProfile"/> of this member equal to its flags, and asks for the vote of a member
/// that was added as a voter. Use it on the node's loop only.
/// </summary>
internal sealed partial class MemberPublisher : IDisposable
{
    private const int MostTimeoutsBetweenAttempts = 16;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly RaftNode _node;
    private readonly IReplica _replica;
    private readonly KvServerOptions _options;
    private readonly MemberPlan _plan;
    private readonly ILogger _log;
    private readonly string _note;
    private int _timeoutsToWait = 1;
    private TaskCompletionSource? _sleep;
    private string? _problem;
    private bool _disposed;

    /// <summary>Begins to publish.</summary>
    public MemberPublisher(
        RaftNode node, IReplica replica, KvServerOptions options, MemberPlan plan, ILogger log)
    {
        (_node, _replica, _options, _plan, _log) = (node, replica, options, plan, log);
        _note = (plan.Profile with { HasRun = true }).ToNote();
        plan.Addresses.Follow(Raft);
        plan.Addresses.Doubted += Wake;
        replica.Notices.Changed += Wake;
        replica.Background.Run(_ => RunAsync());
    }

    private Raft Raft => _replica.Raft;

    private NodePlatform Platform => _node.Platform;

    private bool IsStopped => _disposed || _replica.IsStopped;

    /// <summary>Whether the cluster may not know yet that this member has run.</summary>
    private bool IsNew => Raft.Configuration.Find(Raft.Id) is { } self
        ? MemberProfile.Of(self) is { HasRun: false }
        : !Raft.IsRemoved;

    private bool HasWork =>
        _plan.Addresses.AreInDoubt || (Raft.Configuration.Find(Raft.Id) is { } self && self.Note != _note);

    /// <summary>Waits until the cluster would refuse this member without its data, or until the member stops.</summary>
    /// <returns>Whether the member still runs.</returns>
    public async Task<bool> WaitUntilKnownAsync()
    {
        if (!IsNew)
            return !IsStopped;
        while (!IsStopped && (IsNew || Raft.CommitIndex < Raft.ConfigurationIndex))
            await Task.Delay(_pollInterval, Platform.Time);
        return !IsStopped;
    }

    /// <summary>Stops publishing.</summary>
    public void Dispose()
    {
        _disposed = true;
        _plan.Addresses.Doubted -= Wake;
        Wake();
    }

    private void Wake() => _sleep?.TrySetResult();

    private async Task RunAsync()
    {
        while (!IsStopped)
        {
            await WorkAsync();
            if (HasWork || IsStopped)
                continue;
            _sleep = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            await _sleep.Task;
        }
    }

    /// <summary>Repeats its calls, with pauses, until nothing is left to do.</summary>
    private async Task WorkAsync()
    {
        await using var calls = new MemberCalls(Platform, _options);
        do
        {
            if (_plan.Addresses.AreInDoubt)
                await AskForAddressesAsync(calls);
            var self = Raft.Configuration.Find(Raft.Id);
            var isTooEarly = FounderGuard.IsNewFounder(self) && !_node.HasEnteredCluster;
            if (self is { } member && member.Note != _note && !isTooEarly)
                await PublishAsync(calls, member);
            var isCheap = isTooEarly || self is null || Raft.Configuration.Members.Count == 1;
            var timeout = _options.Replica.Raft.ElectionTimeout;
            await Task.Delay(isCheap && IsNew ? _pollInterval : timeout * _timeoutsToWait, Platform.Time);
        }
        while (HasWork && !IsStopped);
    }

    private async Task PublishAsync(MemberCalls calls, Member self)
    {
        // The vote comes in one step with the note, so no voter that has joined can lose its data unnoticed.
        var asksForVote = self.Role == MemberRole.Learner && MemberProfile.Of(self) is { AwaitsVote: true };
        var change = new MemberChange(asksForVote ? MemberChangeKind.Promote : MemberChangeKind.Annotate, self.Id);
        change = change with { Note = _note };
        if (Raft.Configuration.Members.Count == 1)
        {
            // Nobody has needed the peer URL of a lone member, so it may lead nowhere.
            await _replica.ChangeMembershipAsync([change], force: true);
            return;
        }

        try
        {
            await calls.CallAsync(
                [.. _plan.Addresses.All], _node.Founding, _node.Incarnation,
                clerk => clerk.ChangeMembersAsync([change], force: !asksForVote));
            _timeoutsToWait = 1;
        }
        catch (ClerkException failure)
        {
            // The leader logs each refusal.
            if (failure is KvRejectedException or ClerkRefusedException)
                _timeoutsToWait = Math.Min(2 * _timeoutsToWait, MostTimeoutsBetweenAttempts);
            if (failure.Message != _problem && !IsStopped)
                LogNotPublished(_log, _problem = failure.Message);
        }
    }

    private async Task AskForAddressesAsync(MemberCalls calls)
    {
        string[] others = [.. _plan.Addresses.All.Where(address => address != _options.Address)];
        var answers = await calls.AskAsync(others, _node.Founding, _node.Incarnation);
        var known = answers.Select(answer => answer.Status).Where(status => status?.Configuration.Members.Count > 0);
        if (known.MaxBy(status => status!.ConfigurationIndex) is { } newest)
            _plan.Addresses.Learn(newest.Configuration, newest.ConfigurationIndex);
    }

    [LoggerMessage(
        9, LogLevel.Information, "the cluster has not taken this member's name and URLs yet: {Reason}",
        EventName = "NotPublished")]
    private static partial void LogNotPublished(ILogger logger, string reason);
}
