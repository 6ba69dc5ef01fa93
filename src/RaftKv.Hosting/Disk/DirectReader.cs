using Microsoft.Win32.SafeHandles;
using RaftKv.Platform;

namespace RaftKv.Hosting.Disk;

/// <summary>
/// Reads values from a file. Its pages are often in the memory of the operating system, and then a read takes less time
/// than a change of threads. Linux can refuse a read that would wait, so there the loop tries first.
/// </summary>
/// <param name="path">The file.</param>
/// <param name="handle">Returns its handle.</param>
/// <param name="thread">Runs the operations of a running node; <see langword="null"/> if there is none.</param>
internal sealed class DirectReader(string path, Func<SafeFileHandle> handle, DiskThread? thread) : IDirectReader
{
    /// <summary>
    /// A refused read may still send a request to the device, and waits if a hanging one has no room for more. So the
    /// loop stops trying after so many, until the thread has ended an operation.
    /// </summary>
    private const int MostRefusals = 16;

    private volatile int _refusals;

    public void Read(long offset, Span<byte> destination)
    {
        while (!destination.IsEmpty)
        {
            var read = RandomAccess.Read(handle(), destination, offset);
            if (read == 0)
                throw new EndOfStreamException($"{path} ends at {offset}, but more was written.");
            offset += read;
            destination = destination[read..];
        }
    }

    public bool TryRead(long offset, Span<byte> destination)
    {
        if (_refusals >= MostRefusals)
            return false;
        if (UnixFile.TryReadCached(handle(), offset, destination))
            return true;
        _refusals++;
        return false;
    }

    public ValueTask RunAsync(Action operations) => thread!.RunAsync(() =>
    {
        operations();
        _refusals = 0;
    });
}
