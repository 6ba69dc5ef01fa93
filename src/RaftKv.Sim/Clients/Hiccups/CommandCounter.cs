using RaftKv.Consensus;

namespace RaftKv.Sim.Clients;

/// <summary>A user's state machine that counts its commands.</summary>
internal sealed class CommandCounter : IStateMachine<int>
{
    public int Count { get; private set; }

    public ulong StateHash => (ulong)Count;

    public int Apply(LogIndex index, ReadOnlyMemory<byte> command) => ++Count;

    public int Query(ReadOnlyMemory<byte> query) => Count;

    public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(Count));

    public ISnapshotRestore BeginRestore() => SmallState.Restore(state => Count = BitConverter.ToInt32(state.Span));
}
