using System.Text;
using System.Text.Json.Serialization;
using RaftKv.Hosting;
using RaftKv.Hosting.Protocols;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Sim;
using RaftKv.Sim.World;
using RaftKv.Wire;
using Xunit;

namespace RaftKv.Parts.Rpc;

/// <summary>The real node of a protocol, on the simulator's connections.</summary>
public sealed partial class NetworkNodeTests
{
    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1);
    private static readonly string[] _servers = ["s1", "s2", "s3"];
    private static readonly Dictionary<string, string> _addresses = _servers.ToDictionary(name => name);

    private readonly SimWorld _world = new(1, new() { RecordsTrace = true });

    [Fact]
    public void Under_faults_each_reply_fits_its_request_and_afterwards_all_servers_answer() => new ScenarioTest(run =>
    {
        var nodes = new Dictionary<string, NetworkNode>();
        var hosts = run.World.AddNodes("s", 3, async (host, platform) => nodes[host.Name] = Echo(platform, host.Name));
        var client = run.World.AddNode("c", async (_, platform) => nodes["c"] = Node(platform, "c"));
        var count = 0;
        foreach (var host in hosts.Append(client))
            run.Repeat("ask", host, _second / 2, (_, _) => AskAsync(host, needed: 2));
        run.RunWithFaults(hosts);
        foreach (var host in hosts.Append(client))
            run.EventuallySucceeds("all answer", _second * 60, host, _ => AskAsync(host, needed: 3));

        async Task<bool> AskAsync(SimNode host, int needed)
        {
            var text = $"{++count}";
            var replies = await nodes[host.Name].AskAsync<Pong>(_servers, new Ping(text), needed, _second);
            if (replies is not null && replies.Where(reply => reply.Text == text).Distinct().Count() != needed)
                run.Fail("replies fit", $"{text} has got {string.Join(", ", replies)}");
            return replies is not null;
        }
    })
    { Print = _ => { } }.Run(1, 100);

    [Fact]
    public void A_server_reaches_a_client_that_has_sent_to_it()
    {
        List<string> heard = [];
        Start("s1", platform =>
        {
            var node = Node(platform, "s1");
            node.On<Ping>((sender, ping) => node.Send(sender, new Pong("s1", ping.Text)));
        });

        Start("c", platform =>
        {
            var node = Node(platform, "c");
            node.On<Pong>((sender, pong) => heard.Add($"{sender} {pong.Text}"));
            node.Send("s1", new Ping("hello"));
        });

        Assert.Equal(["s1 hello"], heard);
    }

    [Fact]
    public void A_process_behind_two_names_counts_once()
    {
        Start("s1", platform => Echo(platform, "s1"));
        Task<IReadOnlyList<Pong>?>? asked = null;

        Start("c", platform => asked =
            new NetworkNode(platform, "c", _servers.ToDictionary(name => name, _ => "s1"), NodeMessages.Default)
                .AskMajorityAsync<Pong>(_servers, new Ping(""), _second));

        Assert.Null(Result(asked!));
        AssertLogged("it refuses the connection: this is s1, but the dialler expects s");
    }

    [Theory]
    [InlineData("another protocol", "but the limit is 1024", true)]
    [InlineData("silence", "not finished its greeting", true)]
    [InlineData("half a message", "not finished its message", true)]
    [InlineData("a large message", "but the limit is 2048", true)]
    [InlineData("an unknown type", "does not have the type", false)]
    [InlineData("bad JSON", "Dropped a message of c", false)]
    [InlineData("a large reply", "its reply cannot be sent", false)]
    [InlineData("many requests", "MaxRequestsInFlight", false)]
    public void Bad_input_is_logged_and_others_are_still_served(string input, string warning, bool closes)
    {
        var server = Start("s1", platform =>
            Echo(platform, "s1", new() { MaxBodyBytes = 2048, MaxRequestsInFlight = 2 })
                .Serve<Pong>(_ => new TaskCompletionSource<object?>().Task));
        var greeting = new Greeting("c", "s1").ToFrame().Bytes;
        var pending = Request("Pong {}"u8);

        Dial("c", input switch
        {
            "another protocol" => "GET / HTTP/1.1\r\nHost: s1.example\r\n\r\n"u8.ToArray(),
            "silence" => [],
            "half a message" => [.. greeting, .. pending[..^2]],
            "a large message" => [.. greeting, .. Request(new byte[3000])],
            "a large reply" =>
                [.. greeting, .. Request(Encoding.UTF8.GetBytes($$"""Ping {"Text":"{{new string('x', 2025)}}"}"""))],
            "an unknown type" => [.. greeting, .. Request("Process {}"u8)],
            "bad JSON" => [.. greeting, .. Request("Ping {"u8)],
            _ => [.. greeting, .. pending, .. pending, .. pending],
        });
        _world.RunFor(_second * 30);

        AssertLogged(warning);
        Assert.Equal(closes ? 0 : 1, server.Connections.Count);
        AssertServes();
    }

    [Theory]
    [InlineData(2, 1 << 20, "MaxConnections")]
    [InlineData(100, 5000, "MaxBufferedBytes")]
    public void Unfinished_messages_of_many_clients_are_limited(int connections, int bytes, string warning)
    {
        var options = new RpcOptions { MaxBodyBytes = 2048, MaxConnections = connections, MaxBufferedBytes = bytes };
        var server = Start("s1", platform => Echo(platform, "s1", options));

        foreach (var name in (string[])["c1", "c2", "c3", "c4"])
            Dial(name, [.. new Greeting(name, "s1").ToFrame().Bytes, .. Request(new byte[2000])[..^1]]);

        AssertLogged(warning);
        Assert.Equal(2, server.Connections.Count);
        AssertServes();
    }

    private static NetworkNode Node(NodePlatform platform, string name, RpcOptions? options = null) =>
        new(platform, name, _addresses, NodeMessages.Default, options);

    private static NetworkNode Echo(NodePlatform platform, string name, RpcOptions? options = null)
    {
        var node = Node(platform, name, options);
        node.Serve<Ping>(ping => new Pong(name, ping.Text));
        return node;
    }

    private static byte[] Request(ReadOnlySpan<byte> body) => new OutgoingFrame(FrameKind.Request, 1, body).Bytes;

    private static T Result<T>(Task<T> task) => task.IsCompleted ? task.Result : throw new TimeoutException();

    private SimNode Start(string name, Action<NodePlatform> program)
    {
        var host = _world.AddNode(name, program);
        host.Start();
        _world.RunFor(_second * 2);
        Assert.Null(_world.Failure);
        return host;
    }

    private void Dial(string name, byte[] bytes) => Start(name, async platform =>
        (await platform.Network.ConnectAsync("s1", default)).Connection!.Send(bytes));

    private void AssertServes()
    {
        Task<Pong?>? asked = null;
        Start("good", platform => asked = Node(platform, "good").AskAsync<Pong>("s1", new Ping("x"), _second));
        Assert.Equal(new Pong("s1", "x"), Result(asked!));
    }

    private void AssertLogged(string text) =>
        Assert.Contains(_world.TraceLines, line => line.Contains(text, StringComparison.Ordinal));

    internal sealed record Ping(string Text);

    internal sealed record Pong(string Server, string Text);

    [JsonSerializable(typeof(Ping)), JsonSerializable(typeof(Pong))]
    internal sealed partial class NodeMessages : JsonSerializerContext;
}
