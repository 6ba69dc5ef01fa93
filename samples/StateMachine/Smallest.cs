using RaftKv.Consensus;

namespace Samples;

/// <summary>The smallest state machine.</summary>
internal static class Smallest
{
    public static async Task RunAsync(string[] args)
    {
        var counter = new Counter(); // give it to AddStateMachine on each server
        Console.WriteLine(counter.Query(default));
    }

    sealed class Counter : IStateMachine<long>
    {
        private long _count;
        public long Apply(LogIndex index, ReadOnlyMemory<byte> command) => ++_count;
        public long Query(ReadOnlyMemory<byte> query) => _count;
        public ISnapshotCut Cut() => SmallState.Cut(BitConverter.GetBytes(_count));
        public ISnapshotRestore BeginRestore() =>
            SmallState.Restore(state => _count = BitConverter.ToInt64(state.Span));
    }
}
