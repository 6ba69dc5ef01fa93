using RaftKv.Client;
using RaftKv.Rigs;
using RaftKv.SystemTests.Faults;
using Xunit;

namespace RaftKv.SystemTests.Node;

[Collection(nameof(RealProcesses))]
public sealed class FailingDiskTests : IDisposable
{
    private readonly NodeProcesses _nodes = new(canFaultDisks: true);

    public void Dispose() => _nodes.Dispose();

    [DiskFaultTheory]
    [InlineData("fsync EIO", "Input/output error")]
    [InlineData("fsync EROFS", "Read-only file system")]
    [InlineData("write ENOSPC", "No space left on device")]
    public async Task Nodes_with_failing_disks_stop_and_acknowledge_nothing(string rule, string reason)
    {
        _nodes.StartAll();
        await _nodes.AllServeAsync();
        await using var clerk = _nodes.Connect();
        await clerk.PutAsync("key", "before");
        _nodes.DiskFaults(1).Set(rule);
        _nodes.DiskFaults(2).Set(rule);

        using var patience = new CancellationTokenSource();
        var put = clerk.PutAsync("key", "after", patience.Token).AsTask();
        foreach (var id in (int[])[1, 2])
        {
            var end = _nodes.EndAsync(id);
            Assert.True(await Task.WhenAny(end, put) == end, $"The write was acknowledged.\n{_nodes.Log}");
            Assert.Equal("ended with exit code 1", await end);
            Assert.Matches($"node{id} \\| .*stops.*{reason}", _nodes.Log);
        }

        await patience.CancelAsync();
        var failure = await Record.ExceptionAsync(() => put);
        _nodes.DiskFaults(1).Set();
        _nodes.Start(1);
        var value = await clerk.GetStringAsync("key");
        // A write of their own can stop the nodes before the put reaches a leader. The Clerk then knows its outcome.
        if (failure is OperationCanceledException)
        {
            Assert.Equal("before", value);
        }
        else
        {
            Assert.IsType<ClerkOutcomeUnknownException>(failure);
            Assert.Contains(value, (string[])["before", "after"]);
        }
    }
}
