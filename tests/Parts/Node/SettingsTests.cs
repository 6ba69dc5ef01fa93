using System.Text;
using RaftKv.Hosting.Disk;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>Every command reads the same settings from the ordinary variants of a file and of a variable.</summary>
[Collection(nameof(RealProcesses))]
public sealed class SettingsTests : IDisposable
{
    private const string Plain = """
        {
          "Id": 1, "ClusterId": "büro",
          "Members": { "1": "127.0.0.1:7001" },
          "DataDirectory": "data"
        }
        """;

    private const string ByHand = """
        // node 1
        {
          "id": "1", "CLUSTERID": "büro", /* the office */
          "members": { "1": "127.0.0.1:7001", },
          "dataDirectory": "data", "HttpPort": null, "LogDirectory": "", "store": "hashmap", "PreVote": "True",
        }
        """;

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", "\r")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-16BE", "\n")]
    public void Variants_of_a_file_mean_the_same_to_serve_and_to_cluster(string encoding, string lineEnd)
    {
        var expected = NodeOptionsLoader.ToJson(NodeOptionsLoader.Load(Write(Plain), []));
        var file = Write(ByHand.ReplaceLineEndings(lineEnd), Encoding.GetEncoding(encoding));
        Assert.Equal(expected, NodeOptionsLoader.ToJson(NodeOptionsLoader.Load(file, [])));
        Assert.Equal(expected, NodeOptionsLoader.ToJson(NodeOptionsLoader.FromJson(file)));
    }

    [Fact]
    public void A_hidden_file_is_read()
    {
        File.Move(Write(Plain), _directory.File(".node.json"));
        Assert.Equal("büro", NodeOptionsLoader.Load(_directory.File(".node.json"), []).ClusterId);
    }

    [Theory]
    [InlineData(Plain, "iso-8859-1", "ClusterId is not UTF-8")]
    [InlineData(" \n", "utf-8", "the file is empty")]
    [InlineData("name: a\ndata-dir: b", "utf-8", "line 1: ")]
    [InlineData("{ \"Id\": 1, // one\n \"ClusterId\": /* a */ test }", "utf-8", "line 2: ")]
    [InlineData("{ name: 1 }", "utf-8", "line 1: not valid JSON at byte 3")]
    [InlineData("""{ "Id": 1, "id": 2 }""", "utf-8", "duplicate key")]
    [InlineData("""{ "Members": "a:1,b:1" }""", "utf-8", "Members must have an address for each id")]
    [InlineData("""{ "HttpPort": "" }""", "utf-8", "HttpPort is empty")]
    [InlineData("""{ "Members": { "1": "a:1", "2": null } }""", "utf-8", "Members must have an address for each id")]
    [InlineData("""{ "CaFile": ["ca.crt"] }""", "utf-8", "CaFile must be a single value")]
    [InlineData("""{ "HtpPort": 1 }""", "utf-8", "Did you mean HttpPort?")]
    public void Serve_and_cluster_refuse_a_file_with_the_same_reason(string text, string encoding, string reason)
    {
        var file = Write(text, Encoding.GetEncoding(encoding));
        Assert.Contains(reason, Assert.Throws<UsageException>(() => NodeOptionsLoader.Load(file, [])).Message);
        Assert.Contains(reason, Assert.Throws<UsageException>(() => NodeOptionsLoader.FromJson(file)).Message);
    }

    [Fact]
    public void A_node_takes_the_spellings_of_the_client()
    {
        using var environment = new EnvironmentVariables(
            ("RAFTKV_CLUSTER_ID", "orders"), ("RAFTKV_CACERT", "ca"), ("RAFTKV_CERT", "crt"), ("RAFTKV_KEY", "key"),
            ("RAFTKV_ID", "1"), ("RAFTKV_MEMBERS__1", "db1:7001"), ("RAFTKV_DATA_DIRECTORY", "here"),
            ("RAFTKV_HTTP_PORT", "tcp://10.0.0.1:9001"));
        var options = NodeOptionsLoader.Load(null, [], Assert.Fail);
        Assert.Equal(
            ("orders", "ca", "crt", "key", "db1:7001", "here", 0),
            (options.ClusterId, options.CaFile, options.CertFile, options.KeyFile, options.Members["1"],
                options.DataDirectory, options.HttpPort));
    }

    [Fact]
    public void The_variables_of_a_client_do_not_change_a_node_that_has_its_own_settings()
    {
        using var environment = new EnvironmentVariables(("RAFTKV_CLUSTER_ID", "orders"), ("RAFTKV_CACERT", "ca"));
        var warnings = new List<string>();
        var options = NodeOptionsLoader.Load(Write(Plain), [], warnings.Add);
        Assert.Equal(("büro", ""), (options.ClusterId, options.CaFile));
        Assert.Equal(
            [
                "The node ignores RAFTKV_CACERT, because TLS needs all of CaFile, CertFile and KeyFile.",
                "The node ignores RAFTKV_CLUSTER_ID, because ClusterId is set (file node.json).",
            ],
            warnings);
    }

    [Theory]
    [InlineData("RAFTKV_ELECTION_TIMEOUT", " Did you mean RAFTKV_ElectionTimeoutMs?")]
    [InlineData("RAFTKV_ENDPOINT", " Did you mean RAFTKV_ENDPOINTS?")]
    [InlineData("RAFTKV_CA_CERT", " Did you mean RAFTKV_CACERT?")]
    [InlineData("RAFTKV_WEATHER", "")]
    public async Task An_unknown_variable_gets_a_warning(string name, string advice)
    {
        using var environment = new EnvironmentVariables((name, "1"));
        using StringWriter output = new(), error = new();
        string[] arguments =
            ["serve", "--config", Write(Plain), "--cacert", "a", "--cert", "b", "--key", "c", "--print-config"];
        Assert.Equal(ExitCode.Good, await NodeCommandLine.RunAsync(arguments, output, error));
        Assert.Contains($"{name} is not a variable of this program.{advice}{Environment.NewLine}", $"{error}");
        Assert.Contains("\"CertFile\": \"b\"", $"{output}");
    }

    [Fact]
    public async Task The_variable_for_elastic_volumes_hides_the_free_space_and_gets_no_warning()
    {
        using var environment = new EnvironmentVariables(("RAFTKV_IGNORE_FREE_SPACE", "1"));
        using StringWriter output = new(), error = new();
        string[] arguments = ["serve", "--config", Write(Plain), "--print-config"];
        Assert.Equal(ExitCode.Good, await NodeCommandLine.RunAsync(arguments, output, error));
        Assert.DoesNotContain("RAFTKV_IGNORE_FREE_SPACE", $"{error}");
        Assert.Equal(FreeSpace.Unknown, new FreeSpace(Path.GetTempPath()).Measure());
    }

    private string Write(string text, Encoding? encoding = null)
    {
        var file = _directory.File("node.json");
        File.WriteAllText(file, text, encoding ?? new UTF8Encoding());
        return file;
    }
}
