using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>The handle of a process for a <see cref="SimFile"/>.</summary>
internal sealed class SimDiskFile(SimDisk disk, SimVolume volume, SimFile file) : IDiskFile
{
    private IOException? _writeFailure;
    private Action? _flush;
    private bool _isDisposed;

    public long Length { get; private set; } = file.Length;

    public async ValueTask<int> ReadAsync(long offset, Memory<byte> destination)
    {
        var bytes = 0;
        await disk.WaitFor(() => bytes = Read(offset, destination.Span));
        return bytes;
    }

    IDirectReader IDiskFile.OpenDirect() => new Direct(this, disk.ValuesThread, volume.Faults);

    public void Write(long offset, ReadOnlyMemory<byte> data)
    {
        Length = Math.Max(Length, offset + data.Length);
        if (disk.IsFree)
            Store(offset, data.Span);
        else
            StoreLater(offset, data);
    }

    public void SetLength(long length)
    {
        Length = length;
        disk.Do(() =>
        {
            if (CanStore(length))
                file.SetLength(length);
        });
    }

    public ValueTask FlushAsync() => disk.WaitFor(_flush ??= Flush, isFlush: true);

    public void Dispose()
    {
        if (!_isDisposed)
            disk.Close(file);
        _isDisposed = true;
    }

    private int Read(long offset, Span<byte> destination)
    {
        if (!volume.Faults.NextReadFails)
            return file.Read(offset, destination);
        volume.Faults.NextReadFails = false;
        throw Error("the disk could not read");
    }

    private IOException Error(string what, bool isDiskFull = false) =>
        InjectedFaultException.DiskError($"{file.Name}: {what}", file.Name, isDiskFull);

    private void StoreLater(long offset, ReadOnlyMemory<byte> data) => disk.Do(() => Store(offset, data.Span));

    private void Store(long offset, ReadOnlySpan<byte> data)
    {
        if (!CanStore(offset + data.Length))
            return;
        if (volume.Faults.NextWriteFails)
        {
            volume.Faults.NextWriteFails = false;
            _writeFailure = Error("the disk could not write");
            data = data[..(data.Length / 2)];
        }

        file.Write(offset, data);
    }

    private bool CanStore(long length)
    {
        if (volume.Faults.IsReadOnly)
        {
            _writeFailure = Error("the disk is read-only");
            return false;
        }

        var growth = length - file.Length;
        var capacity = volume.Faults.CapacityBytes;
        if (growth <= 0 || capacity == long.MaxValue || growth <= capacity - volume.UsedBytes)
            return true;
        _writeFailure = Error("no space is left on the disk", isDiskFull: true);
        return false;
    }

    private void Flush()
    {
        var failure = _writeFailure;
        _writeFailure = null;
        if (volume.Faults.NextFlushFails)
        {
            volume.Faults.NextFlushFails = false;
            failure = Error("the disk could not flush");
            disk.Tell("fail to flush", file.Name, file.UnflushedSectors);
            file.FailFlush();
        }
        else
        {
            disk.Tell("flush", file.Name, file.UnflushedSectors);
            file.Flush();
        }

        if (failure is not null)
            throw failure;
    }

    private sealed class Direct(SimDiskFile file, SimValuesThread thread, DiskFaults faults) : IDirectReader
    {
        public void Read(long offset, Span<byte> destination)
        {
            thread.NoteCall("reads");
            ReadCached(offset, destination);
        }

        public bool TryRead(long offset, Span<byte> destination)
        {
            if (!thread.IsCached())
                return false;
            ReadCached(offset, destination);
            return true;
        }

        public ValueTask RunAsync(Action operations) => thread.RunAsync(operations);

        private void ReadCached(long offset, Span<byte> destination)
        {
            ObjectDisposedException.ThrowIf(file._isDisposed, file);
            try
            {
                if (file.Read(offset, destination) < destination.Length)
                    throw file.Error("the file ends early");
            }
            catch (IOException failure)
            {
                faults.Report(failure);
                throw;
            }
        }
    }
}
