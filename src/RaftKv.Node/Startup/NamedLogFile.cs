using System.Globalization;
using System.Text;
using RaftKv.Hosting.Disk;
using Serilog.Core;
using Serilog.Debugging;
using Serilog.Events;
using Serilog.Formatting;

namespace RaftKv.Node.Startup;

/// <summary>
/// A log whose newest lines are always in the file that the user has named, because a log shipper follows that name.
/// When <c>etcd.log</c> is full, its lines move to <c>etcd_001.log</c>, the next time to <c>etcd_002.log</c>.
/// </summary>
/// <param name="path">The full path of the file.</param>
/// <param name="formatter">Writes a line.</param>
/// <param name="maxBytes">The size at which the file is full.</param>
/// <param name="filesKept">The number of files to keep, including the named one.</param>
internal sealed class NamedLogFile(string path, ITextFormatter formatter, long maxBytes, int filesKept)
    : ILogEventSink, IDisposable
{
    private readonly Lock _gate = new();
    private FileStream? _file;
    private bool _isDisposed;

    /// <inheritdoc/>
    public void Emit(LogEvent logEvent)
    {
        using var line = new StringWriter(CultureInfo.InvariantCulture);
        formatter.Format(logEvent, line);
        lock (_gate)
        {
            if (_isDisposed)
                return;
            if (Open() is { CanSeek: true, Length: var bytes } && bytes >= maxBytes)
                Rotate();
            var file = Open();
            // Another program may have truncated the file, as logrotate's copytruncate does.
            if (file.CanSeek)
                file.Seek(0, SeekOrigin.End);
            file.Write(Encoding.UTF8.GetBytes(line.ToString()));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _file?.Dispose();
        }
    }

    private static bool IsFileError(Exception failure) => failure is IOException or UnauthorizedAccessException;

    private FileStream Open()
    {
        if (_file is null)
        {
            PrivateFiles.Prepare(path);
            _file = new FileStream(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.Read, bufferSize: 0);
        }

        return _file;
    }

    private void Rotate()
    {
        _file?.Dispose();
        _file = null;
        try
        {
            var numbers = ArchiveNumbers();
            var next = numbers.LastOrDefault() + 1;
            MoveLinesTo(ArchivePath(next));
            foreach (var number in numbers.Append(next).SkipLast(filesKept - 1))
                File.Delete(ArchivePath(number));
        }
        catch (Exception failure) when (IsFileError(failure))
        {
            SelfLog.WriteLine("Cannot rotate {0}, so it starts again empty: {1}", path, failure.Message);
            Open().SetLength(0);
        }
    }

    /// <summary>Prefers a rename, after which a shipper can still read the last lines from its open file.</summary>
    private void MoveLinesTo(string archive)
    {
        if (!TryRename(archive))
        {
            PrivateFiles.Prepare(archive);
            File.Copy(path, archive, overwrite: true);
            Open().SetLength(0);
        }
        else if (!OperatingSystem.IsWindows())
        {
            // The user may have allowed a shipper to read the file.
            File.SetUnixFileMode(Open().SafeFileHandle, File.GetUnixFileMode(archive));
        }
    }

    private bool TryRename(string archive)
    {
        if (new FileInfo(path).LinkTarget is not null)
            return false;
        try
        {
            File.Move(path, archive, overwrite: true);
            return true;
        }
        catch (Exception failure) when (IsFileError(failure))
        {
            // The file may be mounted into a container, or be open in another program on Windows.
            return false;
        }
    }

    private string ArchivePath(long number) => string.Create(
        CultureInfo.InvariantCulture, $"{Path.ChangeExtension(path, null)}_{number:000}{Path.GetExtension(path)}");

    /// <summary>The numbers of the earlier files, oldest first.</summary>
    private List<long> ArchiveNumbers()
    {
        List<long> numbers = [];
        foreach (var file in Directory.EnumerateFiles(Path.GetDirectoryName(path)!))
        {
            var digits = Path.GetFileNameWithoutExtension(file).Split('_')[^1];
            if (long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && file == ArchivePath(number))
                numbers.Add(number);
        }

        numbers.Sort();
        return numbers;
    }
}
