using System.Runtime.CompilerServices;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Wire;

namespace RaftKv.Client;

// Reads snapshots for backups.
public sealed partial class Clerk
{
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
    public IAsyncEnumerable<InstallSnapshot> ReadSnapshotAsync(
        string server, CancellationToken cancellationToken = default) =>
        ReadPiecesAsync(server, isBackup: true, cancellationToken);

    internal async IAsyncEnumerable<InstallSnapshot> ReadPiecesAsync(
        string server, bool isBackup, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        RequireEndpoint(server);
        var piece = await ReadPieceAsync(server, new SnapshotRequest(SnapshotId.None, 0), cancellationToken);
        var next = 0L;
        do
        {
            piece = await ReadPieceAsync(server, new(piece.Snapshot, next, isBackup), cancellationToken);
            if (piece.Data.IsEmpty || (piece.Offset != next && piece.Offset != 0))
                throw new ClerkUnavailableException($"{server} sent an unexpected piece: {piece}.");
            next = piece.Offset + piece.Data.Length;
            yield return piece;
        }
        while (next < piece.TotalBytes);
    }

    private Task<InstallSnapshot> ReadPieceAsync(string server, SnapshotRequest request, CancellationToken callers) =>
        OnLoopAsync(async () =>
        {
            ObjectDisposedException.ThrowIf(_closing.IsCancellationRequested, this);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(callers, _closing.Token);
            var budget = NewBudget();
            while (!budget.IsOver)
            {
                var result = await _channels.To(server).CallAsync(request, _options.AttemptTimeout, budget.Stop);
                switch (result)
                {
                    case { Reply: { Status: KvStatus.Ok, Value: { } bytes } }
                        when SnapshotPieceCodec.TryDecode(bytes.Span, out var piece):
                        return piece;
                    case { Reply.Status: KvStatus.Busy }:
                        // The server writes the snapshot to its disk. That may take minutes, but it answers.
                        budget = NewBudget();
                        await budget.FailedAsync(pause: true);
                        break;
                    case { Outcome: RpcOutcome.Refused or RpcOutcome.Rejected }:
                        throw new ClerkRefusedException(result.Reason!);
                    default:
                        budget.Problems.Add(server, result);
                        await budget.FailedAsync(pause: true);
                        break;
                }
            }

            throw GivenUp(request, budget, inDoubt: false, callers);

            OperationBudget NewBudget() =>
                new(_platform, _options, _servers, null, _options.OperationTimeout, either.Token);
        });
}
