using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Tears or damages the last batch of a log, mostly at its edges. A start must drop a torn batch and refuse a damaged
/// one, and <c>inspect</c> must say the same.
/// </summary>
internal sealed class TailDrill(Rig rig)
{
    private const int Entries = 2;

    /// <summary>The first batch creates the group.</summary>
    private const int Batches = 1 + Entries;

    private readonly LabDisk _disk = new(rig);
    private readonly string _name = SegmentHeader.FileName(1);

    public async Task RunAsync()
    {
        await WriteAsync();
        var intact = _disk.Files.Read(_name);
        var (start, end) = DataFiles.LastBatchIn(_name, intact);
        var body = start + BatchHeader.Bytes;
        for (var copies = 0; copies < 4; copies++)
        {
            var place = rig.Any(start + 4 + rig.Below(BatchHeader.Bytes - 4), body, end - 1);
            var torn = intact.ToArray();
            torn.AsSpan(place..end).Clear();
            rig.Note($"the last batch, from {start} to {end}, is torn at {place}");
            await RequireAsync(torn, $"batch {Batches} at {start} was interrupted", entries: Entries - 1);

            var damaged = intact.ToArray();
            var flipped = rig.Any(place, start, start - 1);
            damaged[flipped] ^= 2;
            rig.Note($"the log is whole, but has a wrong bit at {flipped}");
            await RequireAsync(damaged, "damaged at", entries: null);

            // Without its header, the end of the torn batch is unknown.
            if (place < body)
                continue;
            var stray = end + rig.Any(0, 1, TailRule.SectorBytes);
            torn[stray] = 1;
            rig.Note($"the torn log has a later write at {stray}");
            await RequireAsync(torn, $"damaged at {start}", entries: null);
        }
    }

    private Task<Recovered> OpenAsync() =>
        Persister.OpenAsync(_disk.Disk, new() { SegmentBytes = 4096 }, new("c", new NodeId(1)), FirstStart.Joins);

    private async Task WriteAsync()
    {
        using var persister = (await OpenAsync()).Persister;
        var term = new Term(1);
        persister.Append(new(1, StorageWriteKind.HardState) { HardState = new(term, default) });
        for (var index = 1; index <= Entries; index++)
        {
            var data = new byte[1 + rig.Below(TailRule.SectorBytes)];
            Array.Fill(data, (byte)1);
            LogEntry[] entries = [new(new LogIndex(index), term, EntryKind.NoOp, data)];
            persister.Append(new(1 + index, StorageWriteKind.Append) { Entries = entries });
            await persister.FlushAsync();
        }
    }

    /// <param name="file">The log's only file.</param>
    /// <param name="finding">What <c>inspect</c> must say.</param>
    /// <param name="entries">The number of entries after a start; null if the start must fail.</param>
    private async Task RequireAsync(byte[] file, string finding, int? entries)
    {
        _disk.Files.Write(_name, file);
        rig.Says("`inspect`", await StorageInspection.DescribeAsync(_disk.Disk).LastAsync(), finding);
        if (entries is null)
        {
            await rig.RefusesAsync<CorruptStorageException>(_name, OpenAsync);
            rig.Require(_disk.Files.Read(_name).SequenceEqual(file), "a start changes a log that it refuses");
        }
        else
        {
            var (persister, state) = await OpenAsync();
            persister.Dispose();
            rig.Equal("the number of entries after a torn write", state.Entries.Count, entries);
        }

        rig.Equal("the number of open files", _disk.Disk.OpenFiles, 0);
    }
}
