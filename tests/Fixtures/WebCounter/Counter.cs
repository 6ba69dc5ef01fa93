using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.WebTests;

internal sealed class Counter : IAsyncStateMachine<int>
{
    private int _count;

    public ValueTask ClearAsync(CancellationToken cancellationToken) => ValueTask.CompletedTask;

    public ValueTask<int> ApplyAsync(
        LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken) => new(++_count);

    public ValueTask<int> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) => new(_count);

    public ValueTask<Stream> CutAsync(CancellationToken cancellationToken) =>
        new(new MemoryStream(BitConverter.GetBytes(_count)));

    public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        var bytes = new byte[sizeof(int)];
        await snapshot.ReadExactlyAsync(bytes, cancellationToken);
        _count = BitConverter.ToInt32(bytes);
    }
}
