using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using RaftKv.Checksums;
using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Gives a backup of a withdrawn replica, which has no disk on which it could save a snapshot first.</summary>
/// <remarks>
/// The state stands still, so each cut gives the same stream. A first pass measures it, and a second one follows the
/// client. Only the last chunks stay in memory, and a request for an earlier one begins another pass.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "An abandoned cut holds nothing while the state stands still.")]
internal sealed class MemorySnapshot<TResult>(
    IReplicaLoop replica, Raft raft, IReplicaMachine<TResult> machine, int chunkBytes)
{
    private readonly ArrayBufferWriter<byte> _step = new();

    /// <summary>The part of the stream from <see cref="_start"/> on.</summary>
    private readonly List<byte> _window = [];
    private long _start;
    private uint _checksum;

    /// <summary>The cut of the present pass; <see langword="null"/> after its end.</summary>
    private ReplicaCut? _cut;

    // The stream that was measured.
    private SnapshotId _id;
    private long _totalBytes;

    /// <summary>The last of the measurements and reads, which run one after the other.</summary>
    private Task _work = Task.CompletedTask;

    /// <summary>The window must hold the whole chunk that is being read.</summary>
    private int KeptBytes => Math.Max(chunkBytes, raft.Options.Sizes.KeptBackupBytes);

    private long End => _start + _window.Count;

    /// <summary>Entries that were committed before the withdrawal may still be applied.</summary>
    private bool IsMeasured => _totalBytes > 0 && _id.Index == replica.Applied;

    /// <inheritdoc cref="IReplica.ReadSnapshotAsync"/>
    public async Task<InstallSnapshot?> ReadAsync(SnapshotId wanted, long offset)
    {
        InstallSnapshot? chunk = null;
        if (IsMeasured)
            await EnqueueAsync(async () => chunk = await ReadChunkAsync(wanted == _id ? offset : 0));
        else if (_work.IsCompleted)
            _ = EnqueueAsync(MeasureAsync);
        return chunk;
    }

    private Task EnqueueAsync(Func<Task> work)
    {
        return _work = RunAfterAsync(_work);

        async Task RunAfterAsync(Task earlier)
        {
            await earlier;
            try
            {
                await work();
            }
            catch (Exception fault)
            {
                replica.Fail(fault);
            }
        }
    }

    private async Task MeasureAsync()
    {
        _totalBytes = 0;
        _id = new SnapshotId(replica.Applied, raft.Log.TermAt(replica.Applied));
        if (!await TryBeginPassAsync())
            return;
        await AdvanceAsync(long.MaxValue);
        _totalBytes = End;
    }

    private async Task<InstallSnapshot?> ReadChunkAsync(long offset)
    {
        if (offset < 0 || offset > _totalBytes)
            offset = 0;
        if (!IsMeasured || (offset < _start && !await TryBeginPassAsync()))
            return null;
        var end = Math.Min(offset - (offset % chunkBytes) + chunkBytes, _totalBytes);
        await AdvanceAsync(end);
        // Compacted history may have been freed since the measurement. The client's checksum covers that case.
        if (_cut is null ? End != _totalBytes : End >= _totalBytes)
            _totalBytes = 0;
        if (!IsMeasured || replica.IsStopped)
            return null;
        var data = CollectionsMarshal.AsSpan(_window)[(int)(offset - _start)..(int)(end - _start)];
        return new InstallSnapshot(_id, offset, _totalBytes, data.ToArray());
    }

    private async Task<bool> TryBeginPassAsync()
    {
        if (replica.IsStopped || !replica.State.IsConsistent)
            return false;
        EndPass();
        _window.Clear();
        _start = 0;
        _checksum = 0;
        var state = machine.Cut();
        _cut = new ReplicaCut(raft.ConfigurationAt(_id.Index), state);
        if (!await replica.Owner.WaitUntilWritableAsync(state))
            EndPass();
        return _cut is not null;
    }

    /// <summary>Writes the stream up to an offset or to its end, one step in each turn.</summary>
    private async Task AdvanceAsync(long offset)
    {
        while (End < offset && _cut is { } cut && !replica.IsStopped)
        {
            if (_window.Count > 2 * KeptBytes)
            {
                _start = End - KeptBytes;
                _window.RemoveRange(0, _window.Count - KeptBytes);
            }

            WriteStep(cut);
            await cut.WaitAsync();
            await Task.Yield();
        }
    }

    private void WriteStep(ReplicaCut cut)
    {
        _step.ResetWrittenCount();
        var hasMore = cut.WriteNext(_step);
        _checksum = Crc32C.Append(_checksum, _step.WrittenSpan);
        if (!hasMore)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(_step.GetSpan(SnapshotHeader.ChecksumBytes), _checksum);
            _step.Advance(SnapshotHeader.ChecksumBytes);
            EndPass();
        }

        _window.AddRange(_step.WrittenSpan);
    }

    private void EndPass()
    {
        _cut?.Dispose();
        _cut = null;
    }
}
