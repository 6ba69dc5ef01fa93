using System.Buffers;
using System.IO.Pipelines;
using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>Like <see cref="RehearsedMachine{TResult}"/>, for an asynchronous state machine.</summary>
internal sealed class RehearsedAsyncMachine<TResult>(Func<IAsyncStateMachine<TResult>> create)
    : IAsyncStateMachine<TResult>, IAsyncDisposable
{
    private const int PieceBytes = 64 * 1024;

    private readonly RehearsalPlan _plan = new();
    private volatile IAsyncStateMachine<TResult> _machine = create();

    public long StateBytes => _machine.StateBytes;

    public ulong StateHash => _machine.StateHash;

    public bool WaitsForDiskSpace => _machine.WaitsForDiskSpace;

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) => _machine.WhyUnreadable(command);

    public ValueTask ClearAsync(CancellationToken cancellationToken) => _machine.ClearAsync(cancellationToken);

    public ValueTask<TResult> ApplyAsync(
        LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        _machine.ApplyAsync(index, command, cancellationToken);

    public async ValueTask EndBatchAsync(CancellationToken cancellationToken)
    {
        await _machine.EndBatchAsync(cancellationToken);
        try
        {
            if (_plan.CountChange())
                await RehearseAsync(cancellationToken);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            throw RehearsalPlan.Failure(failure);
        }
    }

    public ValueTask<TResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        _machine.QueryAsync(query, cancellationToken);

    /// <summary>Copies the state at once, so that no cut is open during a rehearsal.</summary>
    public async ValueTask<Stream> CutAsync(CancellationToken cancellationToken) =>
        StreamOf(await SaveAsync(cancellationToken));

    public ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken) =>
        _machine.RestoreAsync(snapshot, cancellationToken);

    public ValueTask DisposeAsync() => UserObjects.DisposeAsync(_machine);

    /// <summary>Like the stream of a real restore, it cannot seek.</summary>
    private static Stream StreamOf(ReadOnlyMemory<byte> bytes) =>
        PipeReader.Create(new ReadOnlySequence<byte>(bytes)).AsStream();

    private async Task<ReadOnlyMemory<byte>> SaveAsync(CancellationToken cancellationToken)
    {
        var bytes = new ArrayBufferWriter<byte>();
        await using var cut = new CutStream(await _machine.CutAsync(cancellationToken));
        while (await cut.ReadAsync(bytes.GetMemory(PieceBytes), cancellationToken) is > 0 and var count)
            bytes.Advance(count);
        return bytes.WrittenMemory;
    }

    private async Task RehearseAsync(CancellationToken cancellationToken)
    {
        var hash = StateHash;
        var snapshot = await SaveAsync(cancellationToken);
        if (_machine is not (IDisposable or IAsyncDisposable) && create() is var next && next != _machine)
        {
            _machine = next;
            await next.ClearAsync(cancellationToken);
        }

        await _machine.RestoreAsync(StreamOf(snapshot), cancellationToken);
        await _machine.RestoreAsync(StreamOf(snapshot), cancellationToken);
        RehearsalPlan.RequireSameHash(hash, StateHash);
    }
}
