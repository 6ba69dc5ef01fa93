using RaftKv.Consensus;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Scenarios.Maintenance;

/// <summary>A founding or a restore finishes, or leaves nothing with which a node starts.</summary>
public sealed class NewDirectoryTests : IDisposable
{
    private const int Shards = 2;
    private static readonly Member _self = new(new NodeId(1), "a:1", MemberRole.Voter);

    private static readonly KvServerOptions _options = new()
    {
        ClusterId = OperatorLab.Cluster,
        Address = _self.Address,
        Replica = new ReplicaOptions { Raft = new RaftOptions { Id = _self.Id } },
        Storage = new StorageOptions { SegmentBytes = 4096 },
    };

    private readonly TemporaryDirectory _directory = new();
    private readonly PlainFiles _backups;

    public NewDirectoryTests()
    {
        _backups = new PlainFiles(_directory.Path, isReadOnly: true);
        var written = new PlainFiles(_directory.Path, isReadOnly: false);
        OperatorLab.Run(lab =>
        {
            var nodes = lab.Found(1, Shards);
            lab.PutAll(nodes, "saved");
            lab.Ask(nodes, clerk => StoreBackup.SaveAsync(clerk, written, "backup"));
        });
    }

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_disk_stays_empty(bool restores)
    {
        var failures = 0;
        for (var (capacity, isDone) = (0, false); !isDone; capacity += 100)
        {
            var lives = new StorageBench();
            lives.Volume.Faults.CapacityBytes = capacity;
            var failure = Record.Exception(() => lives.Run(disk => CreateAsync(disk, restores)));
            isDone = failure is null;
            if (isDone)
                continue;
            failures++;
            Assert.IsType<IOException>(failure, exactMatch: false);
            Assert.Empty(lives.Volume.Files.Keys);
        }

        Assert.True(failures > 10);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_a_power_loss_the_data_is_whole_or_refused_and_the_command_can_run_again(bool restores)
    {
        var refusals = 0;
        for (var (operations, isDone) = (1, false); !isDone; operations++)
        {
            var choices = new EveryChoice();
            do
            {
                var lives = new StorageBench();
                lives.Volume.Faults.MeanLatency = TimeSpan.FromMilliseconds(1);
                isDone = lives.Run(disk => CreateAsync(disk, restores), operations);
                lives.Volume.LosePower(choices);
                if (Record.Exception(() => lives.Run(CheckAsync)) is not { } refusal)
                    continue;
                refusals++;
                Assert.IsType<MissingStorageException>(refusal);
                Assert.False(isDone);
                Assert.True(lives.Run(disk => CreateAsync(disk, restores)));
                Assert.True(lives.Run(CheckAsync));
            }
            while (choices.Next());
        }

        Assert.True(refusals > 10);
    }

    [Fact]
    public async Task Every_damaged_byte_and_every_lost_end_of_a_backup_with_shards_is_noticed()
    {
        var parts = await StoreBackup.VerifyAsync(_backups, "backup");
        Assert.Equal((Shards, OperatorLab.Keys), (parts.Count, parts.Sum(part => part.Keys)));
        Assert.Equal(["backup"], await _backups.ListAsync());
        var whole = await File.ReadAllBytesAsync(_directory.File("backup"));
        for (var place = 0; place < whole.Length; place++)
        {
            var damaged = (byte[])whole.Clone();
            damaged[place] ^= 0x10;
            foreach (var bytes in (byte[][])[damaged, whole[..place]])
            {
                await File.WriteAllBytesAsync(_directory.File("backup"), bytes);
                await Assert.ThrowsAnyAsync<IOException>(() => StoreBackup.VerifyAsync(_backups, "backup"));
            }
        }
    }

    private static async Task CheckAsync(IDisk disk)
    {
        using var storage = await NodeStorage.OpenAsync(
            disk, _options.Storage, new(_options.ClusterId, _self.Id), isNew: false);
        Assert.Equal(Shards + 1, storage.Unopened.Count(storage.HasEntries));
        Assert.Equal(Shards, await LayoutFile.ReadAsync(disk));
    }

    private Task CreateAsync(IDisk disk, bool restores) => restores
        ? StoreBackup.RestoreAsync(_backups, "backup", _options, new([_self]), disk)
        : RaftNode.FoundAsync(_options.ClusterId, _self.Id, new([_self]), _options.Storage, disk, Shards);
}
