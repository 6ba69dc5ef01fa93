using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>
/// Keeps a founder out of a cluster in which it has run with other data. A founding or a restore that is repeated gives
/// it its former id, but not its votes and entries. Use it on the node's loop only.
/// </summary>
/// <remarks>
/// A new directory first asks all other founders for the record of <see cref="FirstStarts"/>, and hears nobody
/// meanwhile. Some may be down. So it also asks each caller from an incarnation that has begun without it. Only
/// a leader is sure to have the record. So the node needs a leader's answer, or one from a member of each majority.
/// </remarks>
internal sealed partial class FounderGuard
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    private readonly NodeIncarnation _incarnations;
    private readonly RaftNodeOptions _options;
    private readonly NodePlatform _platform;
    private readonly IReplica _replica;
    private readonly MemberChannels _channels;

    /// <summary>The servers that were asked, and whether the member may hear them.</summary>
    private readonly Dictionary<(NodeId Server, ulong Incarnation), bool> _mayHear = [];

    /// <summary>The founders that have said that they have no record of this one.</summary>
    private readonly HashSet<NodeId> _withoutRecord = [];
    private int _openQuestions;
    private bool _hasSaidWhy;

    public FounderGuard(
        IReplica first, MemberChannels channels, NodeIncarnation incarnations, RaftNodeOptions options,
        NodePlatform platform)
    {
        (_incarnations, _options, _platform) = (incarnations, options, platform);
        _replica = first;
        _channels = channels;
    }

    /// <summary>Whether the node waits for the other founders. It must not hear anybody meanwhile.</summary>
    public bool IsAsking => _openQuestions > 0 && IsUndecided;

    /// <summary>Whether the node has ignored a caller because that does not lead.</summary>
    public bool WaitsForLeader => _hasSaidWhy && IsUndecided;

    private Raft Raft => _replica.Raft;

    private Member? Self => Raft.Configuration.Find(Raft.Id);

    private bool IsUndecided =>
        !_replica.IsStopped && _incarnations is { OfFirstGroup.IsDecidedDurably: false, Id: 0 };

    /// <summary>
    /// Whether this directory has taken part in the first election. No caller that had an incarnation was heard for
    /// that, so a majority has founded the cluster with it, although its first entries have not arrived.
    /// </summary>
    private bool HasElectedAnother => Raft.VotedFor != NodeId.None && Raft.VotedFor != Raft.Id;

    /// <summary>Whether no majority can have the record, even with this member's former directory.</summary>
    private bool HasNoRecord => !VoterPresence.IsMajority(Raft, voter => !_withoutRecord.Contains(voter));

    /// <summary>Whether a member has its vote from the founding, and is not known to have run.</summary>
    public static bool IsNewFounder(Member? member) =>
        member is { Role: MemberRole.Voter } && !FirstStarts.HasRun(member);

    /// <summary>Asks the other founders, if the directory has only what a founding or a restore writes.</summary>
    public void Start()
    {
        if (!IsUndecided || _incarnations.Stamp.Incarnation != 0 || !IsNewFounder(Self))
            return;
        foreach (var other in Raft.Configuration.Members.Where(member => member.Id != Raft.Id))
        {
            _openQuestions++;
            _replica.Background.Run(_ => AskFounderAsync(other), then: Answered);
        }
    }

    /// <summary>Says whether to hear a server of an incarnation that has begun without this node's data.</summary>
    public bool MayHear(NodeId sender, string address, ulong incarnation)
    {
        if (!IsNewFounder(Self))
            return true;
        if (_mayHear.TryAdd((sender, incarnation), false))
            _replica.Background.Run(_ => AskCallerAsync(sender, address, incarnation));
        return _mayHear[(sender, incarnation)];
    }

    [LoggerMessage(
        17, LogLevel.Warning,
        "this node has a new directory, and waits for a leader. The cluster of the member at {Address} has begun "
        + "without it, and only a leader knows whether this node has run before. Start a majority of the other members",
        EventName = "FounderWaitsForLeader")]
    private static partial void LogWaitsForLeader(ILogger logger, string address);

    private void Answered()
    {
        if (--_openQuestions > 0)
            return;
        _channels.CloseIdle();
        // Only now would the node hear the answers to its pre-votes.
        if (IsUndecided)
            _replica.Gone(NodeId.None);
    }

    private async Task AskFounderAsync(Member founder)
    {
        var progress = (Bytes: 0L, At: _platform.Time.GetTimestamp());
        for (var attempt = 0; IsUndecided; attempt++)
        {
            var status = await _channels.AskStatusAsync(founder, Raft.Options.MemberCallTimeout);
            if (IsUndecided && status is not null && KnowsOtherDirectory(status))
                throw Refusal($"the member at {founder.Address} says so");
            if (status is { IsStarting: false, Configuration.Members.Count: > 0 } && status.Id == founder.Id)
                _withoutRecord.Add(founder.Id);
            // A founder that reads its data may have the record. At first, it does not know how much it has to read.
            if (status is not { IsStarting: true } || (status.StartBytes == 0 && attempt > 0))
                return;
            // A program that does not start its first group looks like one that has stopped reading.
            if (status.StartBytesRead != progress.Bytes)
                progress = (status.StartBytesRead, _platform.Time.GetTimestamp());
            else if (_platform.Time.GetElapsedTime(progress.At) > Raft.Options.MemberCallTimeout)
                return;
            await Task.Delay(_pause, _platform.Time);
        }
    }

    private async Task AskCallerAsync(NodeId sender, string address, ulong incarnation)
    {
        // The sender may have moved since the founding.
        string[] addresses = Raft.Configuration.Find(sender) is { } known && known.Address != address
            ? [address, known.Address]
            : [address];
        for (var attempt = 0; IsOutside(); attempt++)
        {
            var asked = addresses[attempt % addresses.Length];
            var status = await _channels.AskStatusAsync(asked, Raft.Options.MemberCallTimeout);
            // The sender may have lost its own directory since its message, and then knows nothing about that cluster.
            if (IsOutside() && status?.Id == sender && status.Incarnation == incarnation)
            {
                // Any other server may be the remains of a cluster that the operator has replaced on purpose.
                if (KnowsOtherDirectory(status) && status.Role == Role.Leader)
                    throw Refusal($"its leader is at {address}");
                var lacksRecord = !KnowsOtherDirectory(status) && status.Configuration.Members.Count > 0;
                if (lacksRecord)
                    _withoutRecord.Add(sender);
                if (lacksRecord && (status.Role == Role.Leader || HasElectedAnother || HasNoRecord))
                {
                    _mayHear[(sender, incarnation)] = true;
                    return;
                }

                if (status.Leader == NodeId.None && !_hasSaidWhy)
                {
                    _hasSaidWhy = true;
                    LogWaitsForLeader(_platform.Logging.CreateLogger("RaftKv.Node"), address);
                }
            }

            await Task.Delay(Raft.Options.ElectionTimeout, _platform.Time);
        }

        // A late message may bring the proposal of that incarnation. The leader may then record this very directory.
        bool IsOutside() => IsUndecided && _incarnations.Stamp.Incarnation != incarnation;
    }

    /// <summary>A node that has left the controller has no record, but may still vote in its shards.</summary>
    private bool KnowsOtherDirectory(ServerStatus other) => other.Configuration.Find(Raft.Id) is { } self
        ? FirstStarts.HasRun(self)
        : _options.NodesReturn && other.Configuration.Members.Count > 0;

    private MissingStorageException Refusal(string witness)
    {
        var advice = _options.Advice;
        return new MissingStorageException(
            $"This member has a new directory, and the cluster knows that it has run: {witness}. Look for its data: is "
            + $"{advice.Directory} right, and the volume mounted? If the data is lost, the member must not vote again, "
            + $"so move the new directory away. {advice.Replace} To begin anew with all members instead, first stop "
            + "the old ones.");
    }
}
