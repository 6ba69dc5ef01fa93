using System.ComponentModel;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// The status of a response. Every status except <see cref="Ok"/> and <see cref="Unknown"/> guarantees that this
/// attempt was not and will not be applied.
/// </summary>
public enum KvStatus : byte
{
    /// <summary>
    /// The command was applied, now or by an earlier attempt with the same RequestId. The result is that of the first
    /// time.
    /// </summary>
    Ok = 1,

    /// <summary>This server is not the leader. Retry at the leader.</summary>
    NotLeader,

    /// <summary>Another leader's entry has replaced the command in the log. Retry.</summary>
    NotApplied,

    /// <summary>The command may have been applied or may still be. Retry with the same RequestId.</summary>
    Unknown,

    /// <summary>The server is overloaded. Retry later.</summary>
    Busy,

    /// <summary>The command is invalid; <see cref="KvReply.Detail"/> says why. Do not retry.</summary>
    Rejected,

    /// <summary>
    /// The client's session or this request's result no longer exists, so an earlier attempt may have been applied.
    /// This attempt was not. Do not retry.
    /// </summary>
    Expired,
}

/// <summary>A server's response.</summary>
/// <param name="Result">The result of the command.</param>
/// <param name="LeaderAddress">
/// The leader's address, if known. Given with <see cref="KvStatus.NotLeader"/> and with a list of the members.
/// </param>
/// <param name="Members">
/// The members' addresses as far as this server knows them. Given with <see cref="KvStatus.NotLeader"/>.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record KvReply(KvResult Result, string? LeaderAddress = null, KvMembers? Members = null)
{
    /// <summary>Creates a response without a result of the state machine.</summary>
    public KvReply(
        KvStatus status, string? detail = null, string? leaderAddress = null, KvMembers? members = null)
        : this(new KvResult(status, null, detail), leaderAddress, members)
    {
    }

    /// <summary>The server's own status, if an administrator asked for it.</summary>
    public ServerStatus? Server { get; init; }

    /// <summary>For a promotion that has to wait, a number that changes while the learner advances.</summary>
    internal long? CatchUp { get; init; }

    /// <summary>The status of the command.</summary>
    public KvStatus Status => Result.Status;

    /// <summary>The value that a Get has read; <see langword="null"/> if the key is absent.</summary>
    public ReadOnlyMemory<byte>? Value => Result.Value;

    /// <summary>The reason as text for the user.</summary>
    public string? Detail => Result.Detail;
}
