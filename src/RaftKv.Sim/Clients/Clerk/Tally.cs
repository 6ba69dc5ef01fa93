using RaftKv.Consensus;

namespace RaftKv.Sim.Clients;

/// <summary>The state machine of the <see cref="TallyService"/>. Its new format has one more byte.</summary>
/// <param name="committed">Gets each command from the first replica that applies it.</param>
/// <param name="build">The build of the program.</param>
internal sealed class Tally(List<long> committed, TallyBuilds.Build build) : IStateMachine<int>
{
    // The hash before each command since the last restore. Within a batch, the state is ahead of its replica.
    private readonly List<(LogIndex Index, ulong Before)> _hashes = [];
    private int _count;

    public ulong StateHash { get; private set; } = 1;

    public static byte[] Command(long number, bool isNew) =>
        isNew ? [.. BitConverter.GetBytes(number), 1] : BitConverter.GetBytes(number);

    /// <summary>The hash that the state had after an entry.</summary>
    public ulong HashAfter(LogIndex index)
    {
        var last = _hashes.FindLastIndex(each => each.Index <= index);
        return last + 1 < _hashes.Count ? _hashes[last + 1].Before : StateHash;
    }

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) =>
        IsNew(command) && build.IsOld ? "the format is new" : null;

    public int Apply(LogIndex index, ReadOnlyMemory<byte> command)
    {
        if (IsNew(command))
            build.AppliesNewCommand(index);
        var number = BitConverter.ToInt64(command.Span);
        if (_count == committed.Count)
            committed.Add(number);
        _hashes.Add((index, StateHash));
        StateHash = (StateHash * 31) + (ulong)number;
        return ++_count;
    }

    public int Query(ReadOnlyMemory<byte> query) => _count;

    public ISnapshotCut Cut() =>
        SmallState.Cut((byte[])[.. BitConverter.GetBytes(_count), .. BitConverter.GetBytes(StateHash)]);

    public ISnapshotRestore BeginRestore() => SmallState.Restore(state =>
    {
        _hashes.Clear();
        _count = BitConverter.ToInt32(state.Span);
        StateHash = BitConverter.ToUInt64(state.Span[sizeof(int)..]);
    });

    private static bool IsNew(ReadOnlyMemory<byte> command) => command.Length > sizeof(long);
}
