using RaftKv.Consensus;

namespace RaftKv.Client;

// Operations for administrators.
public sealed partial class Clerk
{
    /// <summary>Transfers leadership, and waits for the election. A retry for the same node is harmless.</summary>
    /// <param name="node">Id of the new leader; <see langword="null"/>: the leader chooses a voter.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="KvRejectedException">The server is not a voter, or did not take over in time.</exception>
    /// <exception cref="ClerkUnavailableException">No leader responded in time.</exception>
    public async ValueTask TransferLeadershipAsync(int? node = null, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(node ?? 1, 1, nameof(node));
        await _administration.AdministerAsync(new TransferRequest(new NodeId(node ?? 0)), cancellationToken)
            .OnLoopOrPool();
    }

    /// <summary>Reads the members and the current leader from the leader.</summary>
    /// <exception cref="ClerkUnavailableException">No leader responded in time.</exception>
    public ValueTask<ClusterMembers> GetMembersAsync(CancellationToken cancellationToken = default) =>
        _administration.AskMembersAsync(new MembershipRequest([], WhenSettled: false), cancellationToken);

    /// <summary>Creates connections of their own to single nodes, with this Clerk's identity.</summary>
    internal NodeCalls CallNodes() => new(_platform, _options);

    /// <summary>The same, but each address counts as an endpoint, so a node of another cluster answers, too.</summary>
    internal NodeCalls CallAnyNodes() => new(_platform, _options with { Trust = null });

    /// <summary>Reads the members when no change of them is in progress.</summary>
    internal async ValueTask<Configuration> GetSettledMembersAsync(CancellationToken cancellationToken) =>
        (await _administration.AskMembersAsync(new MembershipRequest([], WhenSettled: true), cancellationToken)
            .OnLoopOrPool())
        .Configuration;

    /// <summary>
    /// Changes the members and waits until the change is complete. That includes waiting for a learner to catch up, for
    /// a new node to start, and for an earlier change to end.
    /// </summary>
    /// <param name="changes">The changes. They are made together.</param>
    /// <param name="force">
    /// Whether to make the change even if members that it needs do not respond. If they never respond again, the
    /// cluster loses its leader for good.
    /// </param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>The members after the change.</returns>
    /// <exception cref="KvRejectedException">The change is impossible; the message says why.</exception>
    /// <exception cref="ClerkOutcomeUnknownException">
    /// No response arrived. The cluster may have made the change, or may make it later. Read the members to find out.
    /// </exception>
    /// <exception cref="ClerkUnavailableException">
    /// The change did not complete in time. It may complete later.
    /// </exception>
    public async ValueTask<Configuration> ChangeMembersAsync(
        IReadOnlyList<MemberChange> changes, bool force = false, CancellationToken cancellationToken = default)
    {
        var request = new MembershipRequest([.. changes], WhenSettled: false) { Force = force };
        await _administration.AskMembersAsync(request, cancellationToken).OnLoopOrPool();
        return await GetSettledMembersAsync(cancellationToken).OnLoopOrPool();
    }

    /// <summary>Asks one server for its own status, whether it leads or not. There are no retries.</summary>
    /// <param name="server">Its address, one of <see cref="ClerkOptions.Endpoints"/>.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <exception cref="ArgumentException">The address is not an endpoint of this Clerk.</exception>
    /// <exception cref="ClerkUnavailableException">
    /// The server did not respond within <see cref="ClerkOptions.AttemptTimeout"/>; the message says why.
    /// </exception>
    /// <exception cref="ClerkRefusedException">
    /// The server belongs to another cluster, or its version does not support this.
    /// </exception>
    public ValueTask<ServerStatus> GetStatusAsync(string server, CancellationToken cancellationToken = default) =>
        _administration.GetStatusAsync(server, cancellationToken);

    /// <summary>
    /// Asks a server for the map of a sharded store; <see langword="null"/> if the store has no shards. There may be a
    /// newer map that this server does not know yet.
    /// </summary>
    /// <exception cref="ClerkException">No server answers.</exception>
    public Task<ShardMap?> GetShardMapAsync() => _shards.GetMapAsync();

    /// <summary>
    /// Reads a snapshot of a running server, which may be a follower. It contains every write that was acknowledged
    /// before the call. <see cref="Server.ClusterBackup"/> makes a file of it.
    /// </summary>
    /// <param name="server">Its address, one of <see cref="ClerkOptions.Endpoints"/>.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <returns>
    /// The pieces in order. If the server has replaced the snapshot meanwhile, the next piece has offset 0 and another
    /// <see cref="SnapshotId"/>: the pieces before it are void.
    /// </returns>
    /// <exception cref="ArgumentException">The address is not an endpoint of this Clerk.</exception>
    /// <exception cref="ClerkUnavailableException">
    /// The server gave no answer within <see cref="ClerkOptions.OperationTimeout"/>, or knows no leader.
    /// </exception>
    /// <exception cref="ClerkRefusedException">
    /// The server belongs to another cluster, or its version does not support this.
    /// </exception>
    /// <exception cref="KvRejectedException">This client may not read snapshots.</exception>
    public IAsyncEnumerable<InstallSnapshot> ReadSnapshotAsync(
        string server, CancellationToken cancellationToken = default) =>
        _administration.ReadPiecesAsync(server, isBackup: true, cancellationToken);

    internal AdministrationCalls Administration => _administration;
}
