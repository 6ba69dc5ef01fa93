using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Sends snapshots from one directory to another, while the sender saves newer ones and pieces go wrong. A transfer
/// must go on where it can, and each directory must have exactly the files that somebody needs.
/// </summary>
internal sealed class SnapshotDrill(Rig rig)
{
    private const int Steps = 120;
    private const int ChunkBytes = 64;

    private static readonly Sizes _sizes =
        new() { ChunksOfSmallState = 2, FilesOfChanges = 2, FilesBehindReader = 2, UnflushedBytes = 4096 };

    private readonly Side _sender = new(new LabDisk(rig));
    private readonly Side _receiver = new(new LabDisk(rig));

    /// <summary>The files that make up each of the sender's snapshots, the whole state first.</summary>
    private readonly List<Part[]> _chains = [];

    /// <summary>The snapshot on its way; null between two transfers.</summary>
    private Part[]? _sending;

    private long _offset;
    private int _savesSinceRead;
    private bool _isDamaged;

    public async Task RunAsync()
    {
        await _sender.OpenAsync();
        await _receiver.OpenAsync();
        for (var steps = 0; steps < Steps; steps++)
        {
            if (_receiver.InForce == _sender.InForce || rig.OneIn(10))
            {
                for (var saves = rig.Any(1, 1, 2, 3); saves > 0; saves--)
                    await SaveAsync();
            }

            await SendPieceAsync();
        }

        await OvertakeAsync();
        await FailAsync();
    }

    private async Task SaveAsync()
    {
        var chain = _chains.LastOrDefault() ?? [];
        var mayExtend = chain is [var whole, ..] && whole.Bytes > _sizes.ChunksOfSmallState * ChunkBytes
            && chain.Length <= _sizes.FilesOfChanges && chain.Sum(part => part.Bytes) <= 2 * whole.Bytes;
        rig.Equal("whether changes may follow", _sender.Persister.CanExtend(_sender.InForce), mayExtend);
        rig.Require(!_sender.Persister.CanExtend(SnapshotId.None), "changes may follow a snapshot that is not stored");

        var content = new byte[rig.Any(0, 1, 60, 124, 125, 125, 188, 188)];
        Array.Fill(content, (byte)_chains.Count);
        var added = new Part(new(_sender.InForce.Index.Next, new Term(1)), content, mayExtend);
        rig.Equal("the saved bytes", await _sender.SaveAsync(added), (long)content.Length);
        rig.Equal("those of a repetition", await _sender.SaveAsync(added), null);
        await _sender.AdoptAsync(added.Id);
        _chains.Add(mayExtend ? [.. chain, added] : [added]);
        _savesSinceRead++;
        var kept = _savesSinceRead <= _sizes.FilesBehindReader ? _sending : null;
        RequireFiles(_sender, [.. kept ?? [], .. _chains[^1]]);
    }

    private async Task SendPieceAsync()
    {
        var asked = _sending?[^1].Id ?? _sender.InForce;
        var piece = await _sender.Persister.ReadSnapshotAsync(asked, _offset, new NodeId(2));
        if (_sending is null || (_savesSinceRead > _sizes.FilesBehindReader && !_chains[^1].Contains(_sending[^1])))
        {
            _sending = _chains[^1];
            _offset = 0;
            _isDamaged = false;
        }

        _savesSinceRead = 0;
        rig.Equal("the piece that is read", (piece.Snapshot, piece.Offset), (_sending[^1].Id, _offset));
        if (_offset > 0 && rig.OneIn(3))
            await SendStrayPieceAsync(piece);
        var receipt = await StorePieceAsync(piece, _sending);
        _offset = receipt.NextOffset;
        if (receipt.Complete)
            await InstallAsync(_sending);
        if (_offset == 0 && piece.Offset + piece.Data.Length == piece.TotalBytes)
            _sending = null;
    }

    /// <summary>A piece at another place, or of another snapshot, must not disturb a transfer.</summary>
    private async Task SendStrayPieceAsync(SnapshotChunk next)
    {
        var stray = rig.Any(
            next with { Offset = 0 }, next with { Offset = _offset + 1 }, next with { TotalBytes = _offset },
            next with { Snapshot = new(next.Snapshot.Index, new Term(2)) }, next with { Data = new byte[1000] });
        var isOfSame = stray.Snapshot == next.Snapshot && stray.TotalBytes == next.TotalBytes;
        var receipt = await _receiver.StoreAsync(stray);
        rig.Equal("the receipt for a stray piece", receipt, new SnapshotReceipt(isOfSame ? _offset : 0, false));
    }

    private async Task<SnapshotReceipt> StorePieceAsync(SnapshotChunk piece, Part[] chain)
    {
        var next = _offset + piece.Data.Length;
        var headBytes = chain.Length > 1 ? chain.Length * SnapshotHeader.Bytes : 0;
        if (next == headBytes)
        {
            var known = Array.FindLastIndex(chain, part => _receiver.Disk.Files.Names.Contains(part.Name));
            next += chain.Take(known + 1).Sum(part => part.Bytes);
        }
        else if (rig.OneIn(30))
        {
            byte[] damaged = [(byte)~piece.Data.Span[0], .. piece.Data.Span[1..]];
            piece = piece with { Data = damaged };
            _isDamaged = true;
        }

        var ends = chain.Select((_, last) => headBytes + chain.Take(last + 1).Sum(part => part.Bytes));
        if (_isDamaged && ends.Contains(next))
        {
            next = 0;
            _isDamaged = false;
        }

        var receipt = await _receiver.StoreAsync(piece);
        rig.Equal("the receipt for a piece", receipt, new SnapshotReceipt(next, next == piece.TotalBytes));
        if (receipt.Complete)
            rig.Equal("that for its repetition", await _receiver.StoreAsync(piece), receipt);
        return receipt;
    }

    private async Task InstallAsync(Part[] chain)
    {
        await _receiver.AdoptAsync(chain[^1].Id);
        RequireFiles(_receiver, chain);
        if (rig.OneIn(3))
            await _receiver.OpenAsync();
        using var restored = new PlainSnapshot();
        await _receiver.Persister.RestoreSnapshotAsync(chain[^1].Id, restored);
        rig.Require(restored.Content.SequenceEqual(chain.SelectMany(part => part.Content)), "a snapshot has changed");
        _offset = 0;
    }

    /// <summary>The receiver has caught up by entries, and the sender makes a whole snapshot for a backup.</summary>
    private async Task OvertakeAsync()
    {
        var whole = _chains[^1][^1] with { IsChanges = false };
        await _sender.OpenAsync();
        RequireFiles(_sender, _chains[^1]);
        foreach (var side in new[] { _sender, _receiver })
        {
            await side.SaveAsync(whole);
            await side.AdoptAsync(whole.Id);
            RequireFiles(side, [whole]);
            rig.Equal("the newest snapshot", side.Persister.NewestSnapshot?.Name, whole.Name);
        }
    }

    /// <summary>A large snapshot is flushed as it grows. After a failed flush, the storage refuses all work.</summary>
    private async Task FailAsync()
    {
        var persister = _sender.Persister;
        var large = new Part(new(_sender.InForce.Index.Next, new Term(1)), new byte[3 * _sizes.UnflushedBytes], false);
        _sender.Disk.Volume.Faults.NextFlushFails = true;
        var before = _sender.Disk.Volume.UsedBytes;
        rig.Require(await Rig.FailureOfAsync(() => _sender.SaveAsync(large)) is IOException, "a flush fails unseen");
        var written = _sender.Disk.Volume.UsedBytes - before;
        rig.Between("the bytes before the first flush", written, _sizes.UnflushedBytes, _sizes.UnflushedBytes * 9 / 8);
        await rig.RefusesAsync<IOException>("must stop", () => persister.FlushAsync().AsTask());
        await rig.RefusesAsync<IOException>("must stop", () => persister.ReadSnapshotAsync(default, 0).AsTask());
    }

    private void RequireFiles(Side side, Part[] needed)
    {
        var all = side.Disk.Files.Names;
        var snapshots = all.Where(name => name.StartsWith(SnapshotHeader.Prefix, StringComparison.Ordinal));
        rig.Same("the snapshot files", snapshots, needed.Select(part => part.Name).Distinct());
        rig.Equal("the number of open files", side.Disk.Disk.OpenFiles, all.Count);
    }

    private sealed record Part(SnapshotId Id, byte[] Content, bool IsChanges)
    {
        public string Name => SnapshotHeader.FileName(GroupId.First, Id, IsChanges);

        public long Bytes => Content.Length + SnapshotHeader.ChecksumBytes;
    }

    private sealed class Side(LabDisk disk)
    {
        private long _token;

        public LabDisk Disk => disk;

        public Persister Persister { get; private set; } = null!;

        public SnapshotId InForce { get; private set; }

        public async Task OpenAsync()
        {
            var options = new StorageOptions { SegmentBytes = 4096, SnapshotChunkBytes = ChunkBytes, Sizes = _sizes };
            disk.Restart(losesPower: true);
            (Persister, _) = await Persister.OpenAsync(disk.Disk, options, new("c", new NodeId(1)), FirstStart.Joins);
            Persister.Append(new(++_token, StorageWriteKind.HardState) { HardState = new(new Term(1), default) });
        }

        public async Task<long?> SaveAsync(Part part)
        {
            using var cut = new PlainSnapshot(part.Content);
            return await Persister.SaveSnapshotAsync(
                part.Id, cut, () => Persister.MaintainAsync().AsTask(), part.IsChanges);
        }

        public async Task<SnapshotReceipt> StoreAsync(SnapshotChunk piece)
        {
            await Persister.MaintainAsync();
            return await Persister.StoreChunkAsync(piece.Snapshot, piece.Offset, piece.TotalBytes, piece.Data);
        }

        public async Task AdoptAsync(SnapshotId id)
        {
            InForce = id;
            Persister.Append(new(++_token, StorageWriteKind.Reset) { Snapshot = id });
            await Persister.FlushAsync();
            await Persister.MaintainAsync();
        }
    }
}
