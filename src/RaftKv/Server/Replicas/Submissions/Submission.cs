using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>One call of <see cref="Replica{TResult}.SubmitAsync(ReadOnlyMemory{byte}, TimeSpan?)"/>.</summary>
/// <param name="command">Its command.</param>
/// <param name="since">When it began, in ticks.</param>
/// <param name="timeout">How long it may wait.</param>
/// <param name="cancellation">Any thread may cancel it.</param>
/// <param name="fullDisk">Is cancelled when the state machine waits for disk space.</param>
internal sealed class Submission<TResult>(
    ReadOnlyMemory<byte> command, long since, TimeSpan timeout, CancellationToken cancellation,
    CancellationToken fullDisk)
{
    /// <summary>The approximate memory of a call without its command.</summary>
    private const int OverheadBytes = 512;

    public ReadOnlyMemory<byte> Command => command;

    public long Since => since;

    public int Bytes => command.Length + OverheadBytes;

    public TaskCompletionSource<ProposalOutcome<TResult>> Outcome { get; } = new();

    /// <summary>The server to which the command was last offered, and the term that it was meant for.</summary>
    public (NodeId Leader, Term Term) OfferedTo { get; set; }

    public bool IsOver(long now) =>
        now - since >= timeout.Ticks || cancellation.IsCancellationRequested || fullDisk.IsCancellationRequested;
}
