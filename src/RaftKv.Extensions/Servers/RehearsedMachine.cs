using System.Buffers;
using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>
/// A user's state machine on a temporary server. It goes on from its own snapshots, so that an ordinary test meets a
/// broken one. A new machine shows what a snapshot forgets, and a second restore shows one that adds to the old state.
/// </summary>
/// <remarks>A machine that needs disposal stays, because it may hold files, or belong to the container.</remarks>
internal sealed class RehearsedMachine<TResult>(Func<IStateMachine<TResult>> create)
    : IStateMachine<TResult>, IAsyncDisposable
{
    private readonly RehearsalPlan _plan = new();
    private IStateMachine<TResult> _machine = create();

    public long StateBytes => _machine.StateBytes;

    public ulong StateHash => _machine.StateHash;

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) => _machine.WhyUnreadable(command);

    public TResult Apply(LogIndex index, ReadOnlyMemory<byte> command)
    {
        var result = _machine.Apply(index, command);
        try
        {
            if (_plan.CountChange())
                Rehearse();
            return result;
        }
        catch (Exception failure)
        {
            throw RehearsalPlan.Failure(failure);
        }
    }

    public TResult Query(ReadOnlyMemory<byte> query) => _machine.Query(query);

    /// <summary>Copies the state at once, so that no cut is open during a rehearsal.</summary>
    public ISnapshotCut Cut() => SmallState.Cut(Save());

    public ISnapshotRestore BeginRestore() => _machine.BeginRestore();

    public ValueTask DisposeAsync() => UserObjects.DisposeAsync(_machine);

    private ReadOnlyMemory<byte> Save()
    {
        var bytes = new ArrayBufferWriter<byte>();
        using var cut = _machine.Cut();
        while (cut.WriteNext(bytes))
            continue;
        return bytes.WrittenMemory;
    }

    private void Rehearse()
    {
        var hash = StateHash;
        var snapshot = Save();
        if (_machine is not (IDisposable or IAsyncDisposable))
            _machine = create();
        Restore(snapshot.Span);
        Restore(snapshot.Span);
        RehearsalPlan.RequireSameHash(hash, StateHash);
    }

    /// <summary>The pieces of a real snapshot may end anywhere, too.</summary>
    private void Restore(ReadOnlySpan<byte> snapshot)
    {
        var restore = _machine.BeginRestore();
        var half = snapshot.Length / 2;
        if (half > 0)
            restore.Read(snapshot[..half]);
        if (!snapshot.IsEmpty)
            restore.Read(snapshot[half..]);
        restore.Complete();
    }
}
