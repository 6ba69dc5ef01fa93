using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>
/// Writes and flushes one byte in the node's directory. The probe queues behind the log's writes, so it also detects a
/// flush of the log that hangs. Use it on the loop only.
/// </summary>
internal sealed class DiskProbe(IDisk disk) : IDisposable
{
    /// <summary>The next start deletes this file.</summary>
    public const string FileName = "probe.tmp";

    private readonly byte[] _byte = [0];
    private IDiskFile? _file;

    /// <summary>Tests the disk.</summary>
    /// <returns>The problem; <see langword="null"/> if there is none.</returns>
    public async Task<string?> RunAsync()
    {
        try
        {
            _file ??= await disk.OpenAsync(FileName);
            _file.Write(0, _byte);
            await _file.FlushAsync();
            return null;
        }
        catch (IOException failure)
        {
            _file?.Dispose();
            _file = null;
            return failure.Message;
        }
    }

    /// <summary>Closes the file.</summary>
    public void Dispose() => _file?.Dispose();
}
