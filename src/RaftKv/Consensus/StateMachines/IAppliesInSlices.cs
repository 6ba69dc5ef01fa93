namespace RaftKv.Consensus;

/// <summary>
/// A state machine that applies a long command in several turns of the loop, so that heartbeats go on meanwhile.
/// </summary>
internal interface IAppliesInSlices<TResult>
{
    /// <summary>Whether a command is applied in part. Meanwhile, nobody may query or cut the state.</summary>
    bool IsApplying { get; }

    /// <summary>Applies the next slice of a command. Call it with the same command until it succeeds.</summary>
    bool TryApply(LogIndex index, ReadOnlyMemory<byte> command, out TResult result);
}
