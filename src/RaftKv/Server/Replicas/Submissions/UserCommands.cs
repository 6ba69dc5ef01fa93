using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// The part of a replica that only a user's own state machine gets: commands that any member may submit, and that
/// another build may be unable to read. A store admits its commands by its own rules, which nothing may bypass.
/// </summary>
internal sealed class UserCommands<TResult>
{
    private readonly IReplicaMachine<TResult> _machine;
    private readonly long _acceptedThrough;

    public UserCommands(
        Replica<TResult> replica, IReplicaMachine<TResult> machine, ReplicaPeers peers, long acceptedThrough,
        TimeProvider time)
    {
        _machine = machine;
        _acceptedThrough = acceptedThrough;
        var raft = replica.Raft;
        Dropped = new(replica, raft, peers, replica.Notices, () => replica.Clock);
        Replay = new(machine, raft, acceptedThrough);
        Placer = new(replica, raft, machine, peers);
        Submissions = new(replica, raft, peers, Placer, Dropped, time);
    }

    public DroppedEntries Dropped { get; }

    public ReplayCheck<TResult> Replay { get; }

    public CommandPlacer<TResult> Placer { get; }

    public Submissions<TResult> Submissions { get; }

    /// <summary>Why this build stores no such command of a leader; <see langword="null"/> if it does.</summary>
    public string? WhyUnreadable(in LogEntry entry) =>
        entry.Index.Value <= _acceptedThrough ? null : ForeignCommand.WhyUnreadable(_machine, entry.Data);

    /// <summary>Handles another member's message about a command.</summary>
    public void Receive(NodeId from, CommandMessage message)
    {
        Action receive = message switch
        {
            ForwardedCommand offer => () => Placer.Receive(from, offer),
            CommandPlacement placement => () => Submissions.Place(from, placement),
            DroppedEntry report => () => Dropped.Receive(from, report),
        };
        receive();
    }
}
