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

    private readonly GroupLeadership[] _leaderships;
    private volatile RunningNode? _node;

    internal HostedGroups(int count) =>
        _leaderships = [.. Enumerable.Range(0, count).Select(_ => new GroupLeadership())];

    /// <summary>The number of groups. They are numbered from 0.</summary>
    public int Count => _leaderships.Length;

    /// <summary>
    /// Proposes a copy of a command. Only the leader accepts it, and any other node names the leader if it knows one.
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
        if (_node is not { IsStopped: false } node)
            return new(ProposalStatus.NotLeader, default, NodeId.None, NotRunning);
        // The log keeps the bytes, and the caller may reuse its buffer.
        var copy = command.ToArray();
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

    /// <summary>Begins to use a node that has started. Call it on the node's loop.</summary>
    internal void Attach(LocalMachine machine, IReadOnlyList<Replica<TResult>> replicas)
    {
        _node = new RunningNode(machine, replicas);
        foreach (var (leadership, replica) in _leaderships.Zip(replicas))
            leadership.Follow(replica);
    }

    internal void End() => Array.ForEach(_leaderships, leadership => leadership.End());

    private int NumberOf(GroupId group) => group.Value >= 0 && group.Value < Count
        ? group.Value
        : throw new ArgumentException($"There is no {group}; the groups are 0 to {Count - 1}.", nameof(group));

    private sealed record RunningNode(LocalMachine Machine, IReadOnlyList<Replica<TResult>> Replicas)
    {
        public bool IsStopped => Machine.Platform.Loop.IsStopped;
    }
}
