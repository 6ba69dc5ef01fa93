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
/// When <c>etcd.log</c> is full, its lines move to one of its <see cref="LogArchives"/>. If they cannot, they stay.
/// </summary>
internal sealed class NamedLogFile : ILogEventSink, IDisposable
{
    private readonly Lock _gate = new();
    private readonly string _path;
    private readonly ITextFormatter _formatter;
    private readonly long _maxBytes;
    private readonly LogArchives _archives;
    private FileStream? _file;

    /// <summary>The length of the file when its last rotation failed; 0 if it has succeeded.</summary>
    private long _unrotatedBytes;
    private bool _isDisposed;

    /// <summary>Opens the file, and creates it if it is absent.</summary>
    /// <param name="path">The full path of the file.</param>
    /// <param name="formatter">Writes a line.</param>
    /// <param name="maxBytes">The size at which the file is full.</param>
    /// <param name="filesKept">The number of files to keep, including the named one.</param>
    public NamedLogFile(string path, ITextFormatter formatter, long maxBytes, int filesKept)
    {
        _path = path;
        _formatter = formatter;
        _maxBytes = maxBytes;
        _archives = new LogArchives(path, filesKept - 1);
        IsPipe = !Open().CanSeek;
    }

    /// <summary>Whether a write may wait for a reader, as with a FIFO or a terminal.</summary>
    public bool IsPipe { get; }

    /// <inheritdoc/>
    public void Emit(LogEvent logEvent)
    {
        using var line = new StringWriter(CultureInfo.InvariantCulture);
        _formatter.Format(logEvent, line);
        lock (_gate)
        {
            if (_isDisposed)
                return;
            if (!IsPipe)
            {
                RotateIfFull();
                // Another program may have truncated the file, as logrotate's copytruncate does.
                Open().Seek(0, SeekOrigin.End);
            }

            Open().Write(Encoding.UTF8.GetBytes(line.ToString()));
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
        if (_file is not null)
            return _file;
        PrivateFiles.Prepare(_path);
        try
        {
            // Opened only for writing, a FIFO would wait for its reader, and fail when that restarts.
            return _file = OpenFor(FileAccess.ReadWrite);
        }
        catch (UnauthorizedAccessException)
        {
            return _file = OpenFor(FileAccess.Write);
        }

        FileStream OpenFor(FileAccess access) =>
            new(_path, FileMode.OpenOrCreate, access, FileShare.Read, bufferSize: 0);
    }

    private void RotateIfFull()
    {
        var bytes = Open().Length;
        if (bytes < _unrotatedBytes)
            _unrotatedBytes = 0;
        if (bytes - _unrotatedBytes < _maxBytes)
            return;
        try
        {
            _archives.Add(MoveLinesTo);
            _unrotatedBytes = 0;
        }
        catch (Exception failure) when (IsFileError(failure))
        {
            _unrotatedBytes = Open().Length;
            SelfLog.WriteLine("Cannot rotate {0}, so the log keeps growing: {1}", _path, failure.Message);
        }
    }

    /// <summary>Prefers a rename, after which a shipper can still read the last lines from its open file.</summary>
    private void MoveLinesTo(string archive)
    {
        _file?.Dispose();
        _file = null;
        if (!TryRename(archive))
        {
            CopyTo(archive);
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
        if (new FileInfo(_path).LinkTarget is not null)
            return false;
        try
        {
            File.Move(_path, archive, overwrite: true);
            return true;
        }
        catch (Exception failure) when (IsFileError(failure))
        {
            // The file may be mounted into a container, or be open in another program on Windows.
            return false;
        }
    }

    private void CopyTo(string archive)
    {
        try
        {
            PrivateFiles.Prepare(archive);
            File.Copy(_path, archive, overwrite: true);
        }
        catch (IOException) when (File.Exists(archive))
        {
            // Half a copy would only take the rest of a full disk.
            File.Delete(archive);
            throw;
        }
    }
}
