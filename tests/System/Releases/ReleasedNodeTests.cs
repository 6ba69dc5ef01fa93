using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using RaftKv.Client;
using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Releases;

/// <summary><c>serve</c> starts with the settings file and the directory of a released node.</summary>
public sealed class ReleasedNodeTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(3);

    public void Dispose() => _directory.Dispose();

    [UnixFact]
    public async Task A_node_converts_the_directory_of_34dd2e9_and_says_so()
    {
        using var node = Serve("34dd2e9-store");
        await node.PrintsAsync("Converted the data from the format RFKVWAL1");
        await using (var clerk = RaftKvClient.Connect($"127.0.0.1:{_port}"))
            Assert.Equal("after the snapshot", await clerk.GetStringAsync("tail"));
        Assert.Equal(0, await node.EndAsync());
        Assert.DoesNotContain("damaged", node.Output, StringComparison.Ordinal);
        Assert.False(File.Exists(_directory.File("data/wal-0000000000000001.log")));
    }

    [Fact]
    public async Task The_users_of_779ffae_keep_their_passwords_and_roles()
    {
        using var node = Serve("779ffae-store");
        await node.PrintsAsync($"127.0.0.1:{_port + 1}");
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{_port + 1}/v3/") };
        await Eventually.HoldsAsync("the node leads", async () => (await PostAsync("auth/enable", "{}")).IsOk);

        Assert.False((await PostAsync("auth/authenticate", """{"name":"eve","password":"pear"}""")).IsOk);
        var (_, login) = await PostAsync("auth/authenticate", """{"name":"eve","password":"apple"}""");
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", (string)login["token"]!);
        Assert.True((await PostAsync("kv/range", KeyOf("key000"))).IsOk);
        Assert.False((await PostAsync("kv/range", KeyOf("history"))).IsOk);
        Assert.False((await PostAsync("kv/put", KeyOf("key000"))).IsOk);

        static string KeyOf(string key) => $$"""{"key":"{{Convert.ToBase64String(Encoding.UTF8.GetBytes(key))}}"}""";

        async Task<(bool IsOk, JsonNode Body)> PostAsync(string path, string json)
        {
            using var body = new StringContent(json);
            using var response = await http.PostAsync(new Uri(path, UriKind.Relative), body);
            var text = await response.Content.ReadAsStringAsync();
            return (response.StatusCode == HttpStatusCode.OK, JsonNode.Parse(text)!);
        }
    }

    /// <summary>Starts a node on the files of an archive, but on free ports.</summary>
    private ProgramProcess Serve(string archive)
    {
        Directory.CreateDirectory(_directory.File("data"));
        foreach (var (path, bytes) in ReleasedData.Unpack(archive))
            File.WriteAllBytes(_directory.File(path), bytes);
        return new ProgramProcess(
            "serve", "--config", _directory.File("node.json"), "--data-directory", _directory.File("data"),
            "--member", $"1=127.0.0.1:{_port}", "--etcd-port", $"{_port + 1}", "--http-port", $"{_port + 2}");
    }
}
