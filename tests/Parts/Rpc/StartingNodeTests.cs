using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Sim.World;
using RaftKv.Storage;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>A node listens before it has read its data.</summary>
public sealed class StartingNodeTests : IDisposable
{
    private readonly RpcWorld _world = new();
    private readonly SimDisk _disk = new(
        new Scheduler(new Trace()), null, new SimVolume(), new Decisions(1).Stream(Concern.Disk));

    public void Dispose() => _world.Dispose();

    [Fact]
    public async Task The_start_progress_ignores_temporary_files()
    {
        var disk = new MeteredDisk(_disk);
        using (var file = await disk.OpenAsync("wal-0000000000000001.log"))
            file.SetLength(3000);
        using (var leftover = await disk.OpenAsync("half.tmp"))
            leftover.SetLength(500);
        await disk.MeasureAsync(await disk.ListAsync());
        using (var file = await disk.OpenAsync("wal-0000000000000001.log"))
            await file.ReadAsync(0, new byte[1000]);

        Assert.Equal((1000, 3000), (disk.BytesRead, disk.BytesToRead));
    }

    [Fact]
    public void A_starting_node_reports_its_state_and_refuses_requests()
    {
        var status = Ask(new StatusRequest()).Reply!.Server!;
        Assert.Equal((new NodeId(7), true), (status.Id, status.IsStarting));
        Assert.Equal(KvStatus.NotLeader, Ask(new TransferRequest(NodeId.None)).Reply!.Status);
        var put = Call(channel => channel.CallAsync(RpcWorld.Put(1), RpcWorld.Second, CancellationToken.None));
        Assert.Equal(
            (RpcOutcome.Rejected, "n7 does not run group 0, or is still starting it"), (put.Outcome, put.Reason));
    }

    [Fact]
    public async Task A_node_that_is_disposed_while_it_starts_writes_nothing_more()
    {
        var disk = new PausedDisk(_disk);
        var node = new RaftNode(Options, _world.Platform with { Disk = disk });
        var options = new ReplicaOptions { Raft = new() { Id = Options.Id }, FirstStart = FirstStart.Joins };
        var start = node.StartGroupAsync(GroupId.First, options, new KvStateMachine(new KvOptions()));

        node.Dispose();
        disk.Continue.SetResult();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => start);
        Assert.Empty(await _disk.ListAsync());
    }

    private RaftNodeOptions Options =>
        new() { ClusterId = "c", Id = new(7), Address = "seven", Rpc = _world.Options };

    private RpcResult Ask(AdministrationRequest request) =>
        Call(channel => channel.CallAsync(request, RpcWorld.Second, CancellationToken.None));

    private RpcResult Call(Func<RpcChannel, Task<RpcResult>> call)
    {
        using var node = new RaftNode(Options, _world.Platform with { Disk = _disk });
        using var channel = new RpcChannel(
            _world.Platform, new RpcIdentity("c", NodeId.None), "seven", NodeId.None, _world.Options);
        var answer = call(channel);
        _world.Network.Deliver();
        return answer.Now();
    }

    /// <summary>Lists its files only after <see cref="Continue"/>.</summary>
    private sealed class PausedDisk(IDisk disk) : IDisk
    {
        public TaskCompletionSource Continue { get; } = new();

        public async ValueTask<IReadOnlyList<string>> ListAsync()
        {
            await Continue.Task;
            return await disk.ListAsync();
        }

        public ValueTask<IDiskFile> OpenAsync(string name) => disk.OpenAsync(name);

        public ValueTask RenameAsync(string from, string to) => disk.RenameAsync(from, to);

        public ValueTask DeleteAsync(string name) => disk.DeleteAsync(name);

        public ValueTask FlushDirectoryAsync() => disk.FlushDirectoryAsync();
    }
}
