using System.Diagnostics;
using RaftKv.Consensus;
using RaftKv.Hosting;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>
/// This node's replicas of the state machine that <see cref="ServerServices"/> has registered. Any thread may use it.
/// </summary>
/// <typeparam name="TResult">The type of the state machine's results.</typeparam>
public sealed class HostedGroups<TResult>
{
    private const string NotRunning = "the server does not run";

    private static readonly TimeSpan _longestTimeout = TimeSpan.FromDays(30);

    private readonly GroupLeadership[] _leaderships;
    private readonly TaskCompletionSource _startEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ExpectedServer? _expected;
    private volatile RunningNode? _node;
    private volatile bool _startsAlone;

    internal HostedGroups(int count) =>
        _leaderships = [.. Enumerable.Range(0, count).Select(_ => new GroupLeadership())];

    /// <summary>The number of groups. They are numbered from 0.</summary>
    public int Count => _leaderships.Length;

    /// <summary>
    /// How long a caller waits for the exact outcome after its timeout. The replica looks for overdue calls in each
    /// heartbeat interval, but not while a state machine blocks the loop.
    /// </summary>
    private TimeSpan TimeForAnswer => _expected!.Options.MemberCallTimeout;

    private GroupId OnlyGroup => Count == 1
        ? GroupId.First
        : throw new InvalidOperationException($"The state machine has {Count} groups, so name one.");

    /// <summary>Submits a command to the only group, like the overload with a group.</summary>
    /// <exception cref="InvalidOperationException">There are several groups.</exception>
    public Task<ProposalOutcome<TResult>> SubmitAsync(
        ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        SubmitAsync(OnlyGroup, command, timeout: null, cancellationToken);

    /// <inheritdoc cref="SubmitAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task<ProposalOutcome<TResult>> SubmitAsync(
        ReadOnlyMemory<byte> command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        SubmitAsync(OnlyGroup, command, timeout, cancellationToken);

    /// <summary>Submits a command at any server, with the default timeout.</summary>
    /// <inheritdoc cref="SubmitAsync(GroupId, ReadOnlyMemory{byte}, TimeSpan?, CancellationToken)"/>
    public Task<ProposalOutcome<TResult>> SubmitAsync(
        GroupId group, ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        SubmitAsync(group, command, timeout: null, cancellationToken);

    /// <summary>
    /// Submits a copy of a command at any server. It waits for a leader, passes the command to it, and returns the
    /// result of this server's state machine. The command is applied at most once. After
    /// <see cref="ProposalStatus.Unknown"/> or a cancellation, it may still be applied.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="command">The command.</param>
    /// <param name="timeout">The longest wait. By default, it is ten seconds and ten election timeouts.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>
    /// The outcome. It is <see cref="ProposalStatus.NotLeader"/> if no leader has taken the command in time, and
    /// <see cref="ProposalStatus.Refused"/> if the leader's build cannot read it.
    /// </returns>
    /// <exception cref="ArgumentException">
    /// There is no such group, the timeout is out of range, the state machine cannot read the command, or it exceeds
    /// the size of a message.
    /// </exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public async Task<ProposalOutcome<TResult>> SubmitAsync(
        GroupId group, ReadOnlyMemory<byte> command, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var number = NumberOf(group);
        var copy = command.ToArray();
        var left = await WaitForStartAsync(timeout, cancellationToken).ConfigureAwait(false);
        if (_node is not { IsStopped: false } node || left <= TimeSpan.Zero)
            return new(ProposalStatus.NotLeader, default, NodeId.None, NotRunning);
        try
        {
            var outcome = await node.Machine
                .RunAsync(_ => node.Replicas[number].SubmitOrCancelAsync(copy, left, cancellationToken))
                .WaitAsync(left + TimeForAnswer, cancellationToken).ConfigureAwait(false);
            // The loop may see the cancellation first, and end the call as if its time were over.
            if (outcome.Status != ProposalStatus.Applied)
                cancellationToken.ThrowIfCancellationRequested();
            return outcome;
        }
        catch (TimeoutException)
        {
            return new(ProposalStatus.Unknown, default, NodeId.None, "the server's loop is blocked");
        }
        catch (ObjectDisposedException) when (node.IsStopped)
        {
            return new(ProposalStatus.Unknown, default, NodeId.None, NotRunning);
        }
    }

    /// <summary>Queries the only group, like the overload with a group.</summary>
    /// <exception cref="InvalidOperationException">There are several groups.</exception>
    public Task<(ReadOutcome Outcome, TResult? Answer)> ReadAsync(
        ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        ReadAsync(OnlyGroup, query, timeout: null, cancellationToken);

    /// <inheritdoc cref="ReadAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    public Task<(ReadOutcome Outcome, TResult? Answer)> ReadAsync(
        ReadOnlyMemory<byte> query, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        ReadAsync(OnlyGroup, query, timeout, cancellationToken);

    /// <summary>Queries the state machine at any server, with the default timeout.</summary>
    /// <inheritdoc cref="ReadAsync(GroupId, ReadOnlyMemory{byte}, TimeSpan?, CancellationToken)"/>
    public Task<(ReadOutcome Outcome, TResult? Answer)> ReadAsync(
        GroupId group, ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        ReadAsync(group, query, timeout: null, cancellationToken);

    /// <summary>Like <see cref="QueryAsync"/>, but it waits for a leader, and has a timeout.</summary>
    /// <param name="group">The group.</param>
    /// <param name="query">The query.</param>
    /// <param name="timeout">The longest wait. By default, it is ten seconds and ten election timeouts.</param>
    /// <param name="cancellationToken">Ends the wait.</param>
    /// <returns>
    /// The answer. After the timeout there is none, and the status is <see cref="ReadStatus.Busy"/> if this server
    /// knows a leader.
    /// </returns>
    /// <exception cref="ArgumentException">There is no such group, or the timeout is out of range.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public async Task<(ReadOutcome Outcome, TResult? Answer)> ReadAsync(
        GroupId group, ReadOnlyMemory<byte> query, TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var number = NumberOf(group);
        var left = await WaitForStartAsync(timeout, cancellationToken).ConfigureAwait(false);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(left);
        try
        {
            while (true)
            {
                var changed = _leaderships[number].Changed;
                var read = await QueryAsync(group, query, deadline.Token).ConfigureAwait(false);
                var runs = _node is { IsStopped: false } && !_leaderships[number].HasEnded;
                if (read.Outcome.Status != ReadStatus.NoLeader || !runs)
                    return read;
                // A leader with too many reads refuses in the same way, and no change follows that.
                var pause = LeaderOf(group) is null ? Timeout.InfiniteTimeSpan : _expected!.Options.HeartbeatInterval;
                await changed.WaitAsync(pause, deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                deadline.Token.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException) when (deadline.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var leader = LeaderOf(group)?.Id ?? NodeId.None;
            return (new ReadOutcome(leader == NodeId.None ? ReadStatus.NoLeader : ReadStatus.Busy, leader), default);
        }
    }

    /// <summary>
    /// Proposes a copy of a command. Only the leader accepts it, and any other node names the leader if it knows one.
    /// The only voter first waits for its own election. The call has no timeout.
    /// After <see cref="ProposalStatus.Unknown"/> or a cancellation, the command may still be applied.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// There is no such group, the state machine cannot read the command, or it exceeds the size of a message.
    /// </exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public async Task<ProposalOutcome<TResult>> ProposeAsync(
        GroupId group, ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default)
    {
        var number = NumberOf(group);
        cancellationToken.ThrowIfCancellationRequested();
        // The log keeps the bytes, and the caller may reuse its buffer.
        var copy = command.ToArray();
        if (_startsAlone)
            await WaitForStartAsync(timeout: null, cancellationToken).ConfigureAwait(false);
        if (_node is not { IsStopped: false } node)
            return new(ProposalStatus.NotLeader, default, NodeId.None, NotRunning);
        try
        {
            return await node.Machine.RunAsync(_ => node.Replicas[number].ProposeAsync(copy))
                .WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectDisposedException) when (node.IsStopped)
        {
            return new(ProposalStatus.Unknown, default, NodeId.None, NotRunning);
        }
    }

    /// <summary>
    /// Queries the state machine linearizably, on the leader or on a follower. An exception of the machine reaches the
    /// caller.
    /// </summary>
    /// <returns>The answer. There is none without a leader, or if too many queries are waiting.</returns>
    /// <exception cref="ArgumentException">There is no such group.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public async Task<(ReadOutcome Outcome, TResult? Answer)> QueryAsync(
        GroupId group, ReadOnlyMemory<byte> query, CancellationToken cancellationToken = default)
    {
        var number = NumberOf(group);
        var unanswered = new ReadOutcome(ReadStatus.NoLeader, NodeId.None);
        if (_node is not { IsStopped: false } node)
            return (unanswered, default);
        var copy = query.ToArray();
        try
        {
            return await node.Machine.RunAsync(_ => node.Replicas[number].QueryOrCancelAsync(copy, cancellationToken))
                .WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectDisposedException) when (node.IsStopped)
        {
            return (unanswered, default);
        }
    }

    /// <summary>The id and the address of a group's leader; <see langword="null"/> if this node knows none.</summary>
    /// <exception cref="ArgumentException">There is no such group.</exception>
    public Member? LeaderOf(GroupId group) => _leaderships[NumberOf(group)].Leader;

    /// <summary>Whether this node believes that it leads a group.</summary>
    /// <exception cref="ArgumentException">There is no such group.</exception>
    public bool IsLeader(GroupId group) => _leaderships[NumberOf(group)].Gained.IsCompletedSuccessfully;

    /// <summary>
    /// Waits until this node leads a group. A leader that is cut off notices it late, so two nodes can believe for a
    /// moment that they lead. Only one of them can commit.
    /// </summary>
    /// <returns>A token that is cancelled when this node loses the lead.</returns>
    /// <exception cref="ArgumentException">There is no such group.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled, or the server has stopped.</exception>
    public Task<CancellationToken> WaitForLeadershipAsync(GroupId group, CancellationToken cancellationToken = default)
    {
        var gained = _leaderships[NumberOf(group)].Gained;
        // WaitAsync ignores the token if the task is complete, and a leader's loop of waits would never end.
        return cancellationToken.IsCancellationRequested
            ? Task.FromCanceled<CancellationToken>(cancellationToken)
            : gained.WaitAsync(cancellationToken);
    }

    /// <summary>Lets calls wait for a server that the host will start.</summary>
    /// <param name="options">The settings from which the timeouts follow.</param>
    /// <param name="startNow">Asks the host to start the server before its turn.</param>
    internal void Expect(RaftOptions options, Action startNow) => _expected = new(options, startNow);

    /// <summary>Notes that the only member begins to start. With <c>Start=Auto</c>, the host does not wait.</summary>
    internal void StartsAlone() => _startsAlone = true;

    /// <summary>Begins to use a node that has started. Call it on the node's loop.</summary>
    internal void Attach(LocalMachine machine, IReadOnlyList<Replica<TResult>> replicas)
    {
        _node = new RunningNode(machine, replicas);
        foreach (var (leadership, replica) in _leaderships.Zip(replicas))
            leadership.Follow(replica);
        _startEnded.TrySetResult();
    }

    internal void End()
    {
        Array.ForEach(_leaderships, leadership => leadership.End());
        _startEnded.TrySetResult();
    }

    /// <returns>The rest of the timeout.</returns>
    private async ValueTask<TimeSpan> WaitForStartAsync(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        if (timeout <= TimeSpan.Zero || timeout > _longestTimeout)
            throw new ArgumentOutOfRangeException(
                nameof(timeout), timeout, "It must be positive, and 30 days at most.");
        cancellationToken.ThrowIfCancellationRequested();
        if (_expected is not { } server)
            return TimeSpan.Zero;
        var whole = timeout ?? server.Options.CallTimeout;
        if (_startEnded.Task.IsCompleted)
            return whole;

        var since = Stopwatch.GetTimestamp();
        server.StartNow();
        await _startEnded.Task.WaitAsync(whole, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        return TimeSpan.FromTicks(Math.Max(0, (whole - Stopwatch.GetElapsedTime(since)).Ticks));
    }

    private int NumberOf(GroupId group) => group.Value >= 0 && group.Value < Count
        ? group.Value
        : throw new ArgumentException($"There is no {group}; the groups are 0 to {Count - 1}.", nameof(group));

    private sealed record RunningNode(LocalMachine Machine, IReadOnlyList<Replica<TResult>> Replicas)
    {
        public bool IsStopped => Machine.Platform.Loop.IsStopped;
    }

    private sealed record ExpectedServer(RaftOptions Options, Action StartNow);
}
