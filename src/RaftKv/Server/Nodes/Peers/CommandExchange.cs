using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// Carries each <see cref="CommandMessage"/> between the replicas of a group. It uses Raft's own links, on which only
/// servers may send. So a placement arrives before the entry that it names.
/// </summary>
internal sealed class CommandExchange(
    IReadOnlyDictionary<GroupId, IReplica> groups, PeerLinks links, NodeIncarnation incarnation, IEntropy entropy)
    : IRpcService
{
    // The number of the last forwarded command on each connection, which has its own hello.
    private readonly ConditionalWeakTable<Hello, StrongBox<long>> _lastReceived = [];
    private long _lastNumber;

    /// <summary>Numbers a command. Each start has new numbers, because answers to an earlier one may arrive.</summary>
    public long NextNumber()
    {
        if (_lastNumber == 0)
            _lastNumber = (long)entropy.Below(1 << 30) << 32;
        return ++_lastNumber;
    }

    /// <summary>Sends a message at once, or never.</summary>
    public Delivery Send(GroupId group, NodeId to, CommandMessage message) => groups.TryGetValue(group, out var replica)
        ? links.LinkTo(to, replica.Raft.Configuration)?.Send(message, group, incarnation.Stamp) ?? Delivery.Unreachable
        : Delivery.Unreachable;

    public string? OnMessage(in Frame frame, Hello sender)
    {
        if (CommandMessage.Read(frame) is not { } message)
            return $"{sender.From} sent a malformed message of {frame.Body.Length} bytes about a command";
        if (IsForeign(new IncarnationStamp(frame.Correlation)) || IsCopy(message, sender))
            return null;
        if (groups.TryGetValue(frame.Route.Group, out var replica) && !replica.IsStopped)
            replica.Receive(sender.From, message);
        return null;
    }

    private bool IsForeign(IncarnationStamp stamp) =>
        stamp.IsBound && incarnation.Id != 0 && stamp.Incarnation != incarnation.Id;

    private bool IsCopy(CommandMessage message, Hello sender)
    {
        if (message is not ForwardedCommand { Number: var number })
            return false;
        var last = _lastReceived.GetOrCreateValue(sender);
        if (number <= last.Value)
            return true;
        last.Value = number;
        return false;
    }
}
