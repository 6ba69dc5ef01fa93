using RaftKv.KeyValue;

namespace RaftKv.Sim.World;

/// <summary>
/// A scratch file on a simulated disk. A crash deletes it. It has the faults of the disk, and a failing read may also
/// return wrong bytes.
/// </summary>
internal sealed class SimScratchFile(SimVolume volume, IDecisions decisions, SimValuesThread thread) : IScratchFile
{
    /// <summary>Stands for the file in its errors.</summary>
    public const string Name = "the scratch file";

    private byte[]? _content = [];

    public void Read(long offset, Span<byte> destination)
    {
        thread.NoteCall("reads");
        ReadCached(offset, destination);
    }

    bool IScratchFile.TryRead(long offset, Span<byte> destination)
    {
        if (!thread.IsCached())
            return false;
        ReadCached(offset, destination);
        return true;
    }

    ValueTask IScratchFile.RunAsync(Action operations) => thread.RunAsync(operations);

    public void Write(long offset, ReadOnlySpan<byte> data)
    {
        ObjectDisposedException.ThrowIf(_content is null, this);
        thread.NoteCall("writes");
        var growth = offset + data.Length - _content.Length;
        if (volume.Faults.IsReadOnly)
            throw Failure("is read-only");
        if (volume.Faults.NextWriteFails)
        {
            volume.Faults.NextWriteFails = false;
            throw Failure("cannot be written");
        }

        if (growth > volume.Faults.CapacityBytes - volume.UsedBytes)
            throw Failure("has no space left", isDiskFull: true);
        if (growth > 0)
            Array.Resize(ref _content, Math.Max(2 * _content.Length, (int)offset + data.Length));
        data.CopyTo(_content.AsSpan((int)offset));
    }

    public void Discard(long offset, long length)
    {
        ObjectDisposedException.ThrowIf(_content is null, this);
        thread.NoteCall("shrinks");
        if (offset < _content.Length)
            _content.AsSpan((int)offset, (int)Math.Min(length, _content.Length - offset)).Clear();
    }

    public void Dispose() => thread.Do(() => _content = null);

    /// <inheritdoc/>
    public override string ToString() => Name;

    private void ReadCached(long offset, Span<byte> destination)
    {
        ObjectDisposedException.ThrowIf(_content is null, this);
        _content.AsSpan((int)offset, destination.Length).CopyTo(destination);
        if (!volume.Faults.NextReadFails)
            return;
        volume.Faults.NextReadFails = false;
        if (decisions.Choose("failing read", 2) == 0)
            throw Failure("cannot be read");
        volume.Faults.Reported?.Invoke();
        destination[decisions.Choose("wrong byte", destination.Length)] ^= 1;
        volume.Faults.HasReturnedWrongBytes = true;
    }

    private IOException Failure(string what, bool isDiskFull = false)
    {
        var error = InjectedFaultException.DiskError($"{this} {what}", Name, isDiskFull);
        volume.Faults.Report(error);
        return error;
    }
}
