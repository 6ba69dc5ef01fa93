using RaftKv.Hosting;
using RaftKv.Linearizability;
using RaftKv.Rigs;
using RaftKv.Rpc;
using RaftKv.SystemTests.Documents;
using Samples;
using Xunit;

namespace RaftKv.SystemTests.Protocols;

/// <summary>The register of the guide on real sockets and files.</summary>
public sealed class RealRegisterTests : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(3);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<IDisposable> _owned = [];
    private readonly Dictionary<string, string> _addresses = Enumerable.Range(1, 3)
        .ToDictionary(number => $"replica{number}", _ => $"127.0.0.1:{LoopbackPorts.First(1)}");

    public void Dispose()
    {
        _owned.ForEach(owned => owned.Dispose());
        _directory.Dispose();
    }

    [Fact]
    public async Task Three_processes_survive_a_killed_one_with_a_linearizable_history()
    {
        var replicas = _addresses.Keys.Select(StartReplica).ToArray();
        var machine = Machine("clients");
        List<Operation<KvInput, KvOutput>> history = [];
        var (clock, values, answers, isDone) = (0L, 0, 0, false);
        var clients = Enumerable.Range(0, 4).Select(client => machine.RunAsync(async platform =>
        {
            using var node = new NetworkNode(platform, $"client{client}", _addresses, Messages.Default);
            var register = new Register(node, [.. _addresses.Keys]);
            while (!Volatile.Read(ref isDone))
            {
                var (call, value) = (++clock, ++values);
                var input = client % 2 == 0 ? KvInput.Put("x", $"{value}") : KvInput.Get("x");
                KvOutput? output = client % 2 == 0
                    ? await register.WriteAsync(value) ? KvOutput.Done : null
                    : await register.ReadAsync() is { } read ? KvOutput.Read($"{read}") : null;
                history.Add(output is { } known ? new(value, input, known, call, ++clock) : new(value, input, call));
                answers += output is null ? 0 : 1;
                await Task.Delay(TimeSpan.FromMilliseconds(5), platform.Time);
            }

            return true;
        })).ToArray();

        await ServeAsync();
        replicas[0].Kill();
        await ServeAsync();
        await replicas[0].WaitForExitAsync();
        StartReplica("replica1");
        replicas[1].Kill();
        await ServeAsync();
        Volatile.Write(ref isDone, true);
        await Task.WhenAll(clients);

        Assert.Equal(Verdict.Linearizable, Linearizability.Checker.Check(new KvModel(initial: "0"), history).Verdict);

        async Task ServeAsync()
        {
            using var limit = new CancellationTokenSource(_patience);
            for (var wanted = Volatile.Read(ref answers) + 100; Volatile.Read(ref answers) < wanted;)
                await Task.Delay(20, limit.Token);
        }
    }

    [Fact]
    public async Task With_TLS_only_a_server_certificate_can_take_the_name_of_a_server()
    {
        using var certificates = new TestCertificates();
        var senders = new List<string>();
        var server = Machine("server", certificates.Nodes);
        await server.RunAsync(async platform =>
        {
            var node = new NetworkNode(platform, "replica1", _addresses, Messages.Default);
            node.On<Query>(async (sender, _) => senders.Add(sender));
            await Register.RunReplicaAsync(node, platform);
            return node;
        });

        Assert.False(await AskAsync("replica2", certificates.Clients, TimeSpan.FromSeconds(3)));
        Assert.False(await AskAsync("plain", tls: null, TimeSpan.FromSeconds(1)));
        Assert.True(await AskAsync("client", certificates.Clients, _patience));
        Assert.True(await AskAsync("replica3", certificates.Nodes, _patience));

        Assert.Equal(["client", "replica3"], await server.RunAsync(_ => Task.FromResult(senders.ToArray())));

        Task<bool> AskAsync(string name, TlsOptions? tls, TimeSpan time) => Machine(name, tls).RunAsync(async local =>
        {
            var addresses = new Dictionary<string, string> { ["replica1"] = _addresses["replica1"] };
            using var node = new NetworkNode(
                local, name, addresses, Messages.Default, new() { ConnectTimeout = _patience });
            node.Send("replica1", new Query());
            return await node.AskAsync<Stamped>(["replica1"], new Query(), needed: 1, time) is not null;
        });
    }

    [Fact]
    public async Task Without_certificates_a_node_does_not_listen_for_other_machines()
    {
        var failure = await Assert.ThrowsAsync<IOException>(() => Machine("open").RunAsync(async platform =>
            new NetworkNode(platform, "replica1", _addresses, Messages.Default, listenAddress: "0.0.0.0:0")));

        Assert.Contains("AllowPlaintext", failure.Message, StringComparison.Ordinal);
    }

    private LocalMachine Machine(string name, TlsOptions? tls = null) =>
        Own(new LocalMachine(name, _directory.File(name), tls: tls));

    private ChildProcess StartReplica(string name) => Own(new ChildProcess(
        ["dotnet", SampleRunTests.ProgramOf("samples/Protocols/RegisterNode"), name],
        [new("REPLICAS", string.Join(',', _addresses.Values)), new("DATA", _directory.Path)]));

    private T Own<T>(T owned)
        where T : IDisposable
    {
        _owned.Add(owned);
        return owned;
    }
}
