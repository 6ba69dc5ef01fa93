using RaftKv.Hosting.Disk;
using RaftKv.Terminals;

namespace RaftKv.Node.Commands;

/// <summary>A progress bar for the bytes of a backup.</summary>
internal sealed class BackupProgress : IDisposable
{
    private readonly ProgressBar _bar;
    private long _done;
    private long _total;

    /// <param name="output">The output of the command.</param>
    /// <param name="task">The verb in the bar, such as "saving".</param>
    public BackupProgress(TextWriter output, string task) =>
        _bar = new(output, _ => Progress.OfBytes(task, Volatile.Read(ref _done), Volatile.Read(ref _total)));

    public void Set(long done, long total)
    {
        Volatile.Write(ref _total, total);
        Volatile.Write(ref _done, done);
    }

    /// <summary>Opens the directory of a file, as <see cref="PlainFiles.Of"/> does, and counts all reads.</summary>
    /// <remarks>After a cancellation, the next read throws.</remarks>
    public CancellableDisk Reading(string path, out string name, CancellationToken cancellationToken)
    {
        var files = PlainFiles.Of(path, out name);
        var length = new FileInfo(path).Length;
        return new CancellableDisk(files, cancellationToken)
        {
            // A file that is read twice, first for its hash, fills the bar twice.
            BytesRead = count => Set(_done >= length ? count : _done + count, length),
        };
    }

    public void Dispose() => _bar.Dispose();
}
