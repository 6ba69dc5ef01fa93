using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server;

/// <summary>How many round trips a snapshot of 200 chunks takes, and what the window does on a bad link.</summary>
public sealed class SnapshotWindowTests
{
    private const int ChunkBytes = 1024;

    private readonly SnapshotProgress _progress = new(new RaftOptions { Id = new NodeId(1) });
    private long _lastNumber;

    public SnapshotWindowTests() => _progress.Start(default, Configuration.Empty);

    [Theory]
    [InlineData(long.MaxValue, 8, 15)]
    [InlineData(8 * 4 * ChunkBytes, 50, 65)]
    public void The_window_follows_the_memory(long logBytes, int least, int most) =>
        Rig.Run(async rig =>
        {
            var roundTrip = Rig.Ms(100);
            var cluster = new LabCluster(rig, 3)
            {
                Configure = options => options with
                {
                    Replica = options.Replica with { TrailingEntries = 0, MaxLogBytes = logBytes },
                    Storage = options.Storage with { SnapshotChunkBytes = ChunkBytes },
                },
            };
            await cluster.StartAsync();
            var far = cluster.Follower.Replica.Raft.Id;
            await cluster.StopAsync(far.Value);
            await using var clerk = cluster.NewClerk();
            for (var key = 0; key < 20; key++)
                await clerk.ExecuteAsync(KvRequest.Put($"{key}", new byte[10 * ChunkBytes]));
            await cluster.Leader.Disk.ReclaimAsync();
            rig.World.Network.Link(rig.Host.Index, rig.Host.Index).ExtraLatency = roundTrip / 2;
            await cluster.StartAsync(far.Value);
            var follower = cluster.Leader.Replica.Raft.Followers.Single(each => each.Id == far);
            while (follower.SnapshotProgress.Offset == 0)
                await rig.SleepAsync(roundTrip);

            var roundTrips = 1;
            for (; follower.State == ReplicationState.Snapshot; roundTrips++)
                await rig.SleepAsync(roundTrip);

            Assert.InRange(roundTrips, least, most);
            Assert.All(cluster.Servers, server => Assert.Equal(20, server.StateMachine.KeyCount));
        });

    [Fact]
    public void A_lost_chunk_is_sent_again_once_and_without_a_time_out()
    {
        Acknowledge(SendAll(ms: 0), ms: 0);
        Acknowledge(SendAll(ms: 0), ms: 0);
        var window = SendAll(ms: 0);
        var lost = window[0].Offset;

        _progress.Answered(window[1].Number, lost, now: 0);
        Assert.Equal(lost, Assert.Single(SendAll(ms: 0)).Offset);
        _progress.Answered(window[2].Number, lost, now: 0);
        Assert.Empty(SendAll(ms: 0));
    }

    [Fact]
    public void Chunks_on_a_narrow_link_delay_a_heartbeat_by_less_than_half_an_election_time_out()
    {
        const int ChunkMs = 20;
        var link = new Queue<(long Number, long Offset)>();
        for (var ms = 0; ms < 100 * ChunkMs; ms += ChunkMs)
        {
            SendAll(ms).ForEach(link.Enqueue);
            Assert.InRange(link.Count * ChunkMs, ChunkMs, 150);
            Acknowledge([link.Dequeue()], ms + ChunkMs);
        }
    }

    private List<(long Number, long Offset)> SendAll(int ms)
    {
        List<(long, long)> sent = [];
        var now = Rig.Ms(ms).Ticks;
        while (_progress.NeedsChunk(now))
        {
            var offset = _progress.Ask(now, ref _lastNumber);
            sent.Add((_progress.Reading, offset));
            var chunk = new InstallSnapshot(default, offset, 200, new byte[1], Configuration.Empty);
            _progress.Sent(chunk, long.MaxValue, _lastNumber, now);
        }

        return sent;
    }

    private void Acknowledge(List<(long Number, long Offset)> chunks, int ms) =>
        chunks.ForEach(chunk => _progress.Answered(chunk.Number, chunk.Offset + 1, Rig.Ms(ms).Ticks));
}
