using RaftKv.Consensus;

namespace RaftKv.Sim.Clients;

/// <summary>A user's state machine that counts its commands.</summary>
internal sealed class CommandCounter : IStateMachine<int>
{
    public static ReadOnlyMemory<byte> OldCommand { get; } = new byte[1];

    public static ReadOnlyMemory<byte> NewCommand { get; } = new byte[2];

    /// <summary>Whether this build cannot read the <see cref="NewCommand"/>.</summary>
    public bool IsOld { get; set; }

    public bool FailsToRestore { get; init; }

    public int Count { get; private set; }

    public ulong StateHash => (ulong)Count;

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) =>
        IsOld && command.Length == NewCommand.Length ? "the format is new" : null;

    public int Apply(LogIndex index, ReadOnlyMemory<byte> command) => ++Count;

    public int Query(ReadOnlyMemory<byte> query) => Count;

    public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(Count));

    public ISnapshotRestore BeginRestore() => SmallState.Restore(state => Count = FailsToRestore
        ? throw new InvalidDataException("this build cannot read the snapshot")
        : BitConverter.ToInt32(state.Span));
}
