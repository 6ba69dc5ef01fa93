using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Node.Commands;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Offline commands need no more heap than the member, although its store is twice as large.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class LargeDirectoryTests
{
    private const int HeapBytes = 96 << 20;
    private const int ValueBytes = 256 << 10;

    [Fact]
    public async Task Inspect_and_recover_read_a_store_beyond_the_memory()
    {
        using var cluster = new LoopbackCluster(1);
        var member = cluster.Members[0];
        var data = member.DataDirectory;
        await FillAsync(member);

        await PrintsAsync(ExitCode.Usage, "has no replicated class", "inspect", data, "--commands");
        await PrintsAsync(ExitCode.Usage, "has no replicated class", "inspect", data, "--state");
        await PrintsAsync(ExitCode.Good, "up to entry", "inspect", data);
        await PrintsAsync(
            ExitCode.Good, "now the only member", ["recover", "--accept-data-loss", .. member.NodeFlags([member])]);
    }

    private static ProgramProcess Start(string[] arguments) =>
        new(new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}" }, arguments);

    private static async Task FillAsync(LoopbackMember member)
    {
        using var server = Start(["etcd", .. member.EtcdFlags([member]), "--quota-backend-bytes", "1000000000"]);
        await server.PrintsAsync("ready to serve");
        using var client = new GrpcClient(member.ClientAddress);
        var value = ByteString.CopyFrom(new byte[ValueBytes]);
        for (var key = 0; key < 2 * HeapBytes / ValueBytes; key++)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"{key}"), Value = value };
            await client.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser);
        }

        await server.EndAsync();
    }

    private static async Task PrintsAsync(int exitCode, string text, params string[] arguments)
    {
        using var command = Start(arguments);
        await command.PrintsAsync(text);
        Assert.Equal(exitCode, await command.ExitCodeAsync());
    }
}
