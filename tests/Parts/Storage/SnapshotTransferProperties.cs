using FsCheck.Xunit;
using RaftKv.Consensus;
using RaftKv.Rigs;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Storage;

/// <summary>Sends snapshots to another directory, while the sender saves newer ones and pieces go wrong.</summary>
public sealed class SnapshotTransferProperties
{
    public enum Act { Save, Send, SendSeveral, SendStray, SendDamaged, RestartReceiver }

    [Property]
    public void Each_installed_snapshot_is_the_senders_and_the_newest_arrives(Step[] steps) => Rig.Run(async rig =>
    {
        var transfer = await Transfer.RunAsync(rig, steps);

        for (var pieces = 0; pieces < 100; pieces++)
            await transfer.SendAsync(new Step(Act.Send, 0));

        Assert.Equal(transfer.Sender.InForce, transfer.Receiver.InForce);
    });

    [Property]
    public void A_whole_snapshot_replaces_all_earlier_files(Step[] steps) => Rig.Run(async rig =>
    {
        var transfer = await Transfer.RunAsync(rig, steps);
        var id = new SnapshotId(transfer.Sender.InForce.Index.Next, new Term(1));
        // A restart makes the sender forget its reader.
        await transfer.Sender.RestartAsync();

        foreach (var side in new[] { transfer.Sender, transfer.Receiver })
        {
            await side.SaveAsync(id, [1], isChanges: false);
            side.AssertFiles([SnapshotHeader.FileName(GroupId.First, id)]);
        }
    });

    [Fact]
    public void A_large_snapshot_is_flushed_as_it_grows_and_a_failed_flush_is_final() => Rig.Run(async rig =>
    {
        var side = new Side(rig);
        await side.RestartAsync();
        var before = side.Volume.UsedBytes;
        side.Volume.Faults.NextFlushFails = true;

        await Assert.ThrowsAnyAsync<IOException>(
            () => side.SaveAsync(new(new(1), new(1)), new byte[3 * Side.UnflushedBytes], isChanges: false));

        Assert.InRange(side.Volume.UsedBytes - before, Side.UnflushedBytes, 2 * Side.UnflushedBytes);
        await Assert.ThrowsAsync<IOException>(() => side.Persister.FlushAsync().AsTask());
        await Assert.ThrowsAsync<IOException>(() => side.Persister.ReadSnapshotAsync(default, 0).AsTask());
    });

    public sealed record Step(Act Act, byte Amount);

    private sealed class Transfer(Rig rig)
    {
        private readonly Dictionary<SnapshotId, (byte[] Content, string[] Files)> _saved = [];
        private SnapshotId _sending;
        private long _offset;

        public Side Sender { get; } = new(rig);

        public Side Receiver { get; } = new(rig);

        public static async Task<Transfer> RunAsync(Rig rig, Step[] steps)
        {
            var transfer = new Transfer(rig);
            await transfer.Sender.RestartAsync();
            await transfer.Receiver.RestartAsync();
            foreach (var step in steps)
            {
                if (step.Act == Act.Save)
                    await transfer.SaveAsync(step.Amount);
                else if (step.Act == Act.RestartReceiver)
                    await transfer.Receiver.RestartAsync();
                for (var pieces = step.Act == Act.SendSeveral ? step.Amount % 16 : 1; pieces > 0; pieces--)
                    await transfer.SendAsync(step);
            }

            return transfer;
        }

        public async Task SendAsync(Step step)
        {
            if (Receiver.InForce == Sender.InForce)
                return;
            var asked = _offset == 0 ? Sender.InForce : _sending;
            var piece = await Sender.Persister.ReadSnapshotAsync(asked, _offset, new NodeId(2));
            _sending = piece.Snapshot;
            if (step.Act == Act.SendDamaged)
                piece = piece with { Data = (byte[])[(byte)~piece.Data.Span[0], .. piece.Data.Span[1..]] };
            var receipt = await Receiver.StoreAsync(piece);
            _offset = receipt.NextOffset;
            if (receipt.Complete)
                await InstallAsync();
            else if (step.Act == Act.SendStray && _offset > 0)
                await SendStrayPiecesAsync(piece with { Offset = _offset });
        }

        private async Task SaveAsync(int bytes)
        {
            var id = new SnapshotId(Sender.InForce.Index.Next, new Term(1));
            var isChanges = Sender.Persister.CanExtend(Sender.InForce);
            var (earlier, files) = isChanges ? _saved[Sender.InForce] : ([], []);
            var content = Enumerable.Repeat((byte)_saved.Count, bytes).ToArray();
            _saved[id] = ([.. earlier, .. content], [.. files, SnapshotHeader.FileName(GroupId.First, id, isChanges)]);
            await Sender.SaveAsync(id, content, isChanges);
        }

        /// <summary>A piece of another snapshot, or at another place, must not disturb a transfer.</summary>
        private async Task SendStrayPiecesAsync(SnapshotChunk next)
        {
            var other = new SnapshotId(next.Snapshot.Index, new Term(2));
            Assert.Equal(new(0, false), await Receiver.StoreAsync(next with { Snapshot = other }));
            Assert.Equal(new(0, false), await Receiver.StoreAsync(next with { TotalBytes = _offset }));
            Assert.Equal(new(_offset, false), await Receiver.StoreAsync(next with { Offset = _offset + 1 }));
            Assert.Equal(new(_offset, false), await Receiver.StoreAsync(next with { Data = new byte[2000] }));
        }

        private async Task InstallAsync()
        {
            _offset = 0;
            await Receiver.AdoptAsync(_sending);
            using var restored = new PlainSnapshot();
            await Receiver.Persister.RestoreSnapshotAsync(_sending, restored);
            Assert.Equal(_saved[_sending].Content, restored.Content);
            Receiver.AssertFiles(_saved[_sending].Files);
        }
    }

    private sealed class Side(Rig rig)
    {
        public const int UnflushedBytes = 4096;

        private static readonly StorageOptions _options = new()
        {
            SegmentBytes = 4096,
            SnapshotChunkBytes = 64,
            Sizes = new()
            {
                ChunksOfSmallState = 2,
                FilesOfChanges = 2,
                FilesBehindReader = 2,
                UnflushedBytes = UnflushedBytes,
            },
        };

        private SimDisk? _disk;
        private long _token;

        public SimVolume Volume { get; } = new();

        public Persister Persister { get; private set; } = null!;

        public SnapshotId InForce { get; private set; }

        public async Task RestartAsync()
        {
            _disk?.Stop();
            Volume.LosePower(rig.World.Choose);
            _disk = rig.NewDisk(Volume);
            (Persister, _) = await Persister.OpenAsync(_disk, _options, StorageBench.Identity, FirstStart.Joins);
            Persister.Append(new(++_token, StorageWriteKind.HardState) { HardState = new(new Term(1), default) });
        }

        public async Task SaveAsync(SnapshotId id, byte[] content, bool isChanges)
        {
            using var cut = new PlainSnapshot(content);
            var saved = await Persister.SaveSnapshotAsync(id, cut, () => Persister.MaintainAsync().AsTask(), isChanges);
            Assert.Equal(content.Length, saved);
            await AdoptAsync(id);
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

        public void AssertFiles(string[] snapshots)
        {
            var all = Volume.Files.Keys.ToList();
            var found = all.Where(name => name.StartsWith(SnapshotHeader.Prefix, StringComparison.Ordinal));
            Assert.Equal(snapshots, found);
            Assert.Equal(all.Count, _disk!.OpenFiles);
        }
    }
}
