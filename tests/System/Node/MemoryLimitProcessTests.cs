using System.Collections.Concurrent;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.SystemTests.Etcd;
using RaftKv.Torture;
using RaftKv.Torture.Soak;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Real members with little memory.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class MemoryLimitProcessTests
{
    [Fact]
    [Trait("Length", "long")]
    public async Task Nothing_keeps_growing_in_a_short_soak()
    {
        using var output = new StringWriter();

        var exitCode = await TortureCommand.RunAsync(["soak", "--minutes", "1.4"], output, output);

        Assert.True(exitCode == 0, output.ToString());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_whose_heap_is_exhausted_exits_and_says_so(bool staysFull)
    {
        using var directory = new TemporaryDirectory();
        using var member = new SoakMember("n1", directory.Path) { Variables = HeapProbe.Variables };
        var lines = new ConcurrentQueue<string>();
        member.Printed += lines.Enqueue;
        member.Start([member], new MemoryLimit(Megabytes: 128, Cgroup: null) { GivesHeapOfContainer = true });
        await Eventually.HoldsAsync("the member is ready", member.IsReadyAsync);
        using var probe = new HeapProbe(member.ProcessId);

        Assert.ThrowsAny<IOException>(() => probe.Exhaust(staysFull));

        await Eventually.HoldsAsync("the member has ended", () => member.ExitCode is not null);
        Assert.True(member.ExitCode == 1 || OperatingSystem.IsWindows(), $"exit code {member.ExitCode}");
        await Eventually.HoldsAsync("the member has said why", () => lines.Contains(
            "out of memory: the heap has reached its limit of 64 MiB. Give this process more memory"));
    }

    [Fact]
    public async Task Long_values_get_the_memory_that_short_ones_have_freed()
    {
        using var directory = new TemporaryDirectory();
        using var member = new SoakMember("n1", directory.Path) { Variables = HeapProbe.Variables };
        member.Start([member], new MemoryLimit(Megabytes: 300, Cgroup: null) { GivesHeapOfContainer = true });
        await Eventually.HoldsAsync("the member is ready", member.IsReadyAsync);
        using var probe = new HeapProbe(member.ProcessId);

        probe.AlternateSizes();

        Assert.Null(member.ExitCode);
    }

    [Fact]
    public async Task More_large_requests_than_the_memory_holds_are_refused_and_the_member_goes_on()
    {
        using var directory = new TemporaryDirectory();
        using var member = new SoakMember("n1", directory.Path);
        member.Start([member], new MemoryLimit(Megabytes: 200, Cgroup: null));
        await Eventually.HoldsAsync("the member is ready", member.IsReadyAsync);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[1 << 20]) };

        var failures = await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => PutAsync()));

        Assert.Contains("8 etcdserver: too many requests", failures);
        await Eventually.HoldsAsync(
            "a put succeeds", async () => member.ExitCode is not null || await PutAsync() is null);
        Assert.Null(member.ExitCode);

        async Task<string?> PutAsync()
        {
            using var client = new GrpcClient($"127.0.0.1:{member.Port}");
            try
            {
                await client.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser, CancellationToken.None);
                return null;
            }
            catch (Exception failure) when (failure is IOException or HttpRequestException)
            {
                return failure.Message;
            }
        }
    }
}
