using System.Net;
using System.Net.Sockets;
using RaftKv.Hosting.Sockets;
using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Network;

/// <summary>Names with several addresses, and slow name servers. The test answers the look-ups.</summary>
public sealed class NameTests : IDisposable
{
    private static readonly IPAddress _first = IPAddress.Loopback;
    private static readonly IPAddress _second = IPAddress.Parse("127.0.0.2");

    private readonly SocketHost _host = new();
    private readonly List<Socket> _sockets = [];
    private readonly int _port = LoopbackPorts.First(1);
    private int _lookUps;

    private string Name => $"db.test:{_port}";

    public void Dispose()
    {
        _host.Dispose();
        _sockets.ForEach(socket => socket.Dispose());
    }

    [LinuxFact]
    public async Task A_silent_address_does_not_hide_the_next_one()
    {
        ListenSilently(_first);
        Listen(_second);
        Resolve(Task.FromResult<IPAddress[]>([_first, _second]));
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));

        var result = await _host.DialAsync(Name, timeout.Token);

        Assert.Equal($"{_second}:{_port}", result.Connection?.RemoteAddress);
    }

    [LinuxFact]
    public async Task Each_connection_begins_with_the_next_address()
    {
        var resolver = new NameResolver(_host.Loop.Timers, _ => Task.FromResult<IPAddress[]>([_first, _second]));
        List<IPAddress> firsts = [];
        for (var dial = 0; dial < 3; dial++)
        {
            var endPoints = await _host.Loop.RunAsync(
                () => resolver.ResolveAsync(HostPort.Parse(Name), CancellationToken.None).AsTask());
            firsts.Add(endPoints[0].Address);
        }

        Assert.Equal([_first, _second, _first], firsts);
    }

    [LinuxFact]
    public async Task A_name_refuses_when_all_its_addresses_do()
    {
        Resolve(Task.FromResult<IPAddress[]>([_first, _second]));
        Assert.True((await _host.DialAsync(Name)).IsRefused);

        Listen(_second);
        Assert.NotNull((await _host.DialAsync(Name)).Connection);
        Assert.NotNull((await _host.DialAsync(Name)).Connection);
    }

    [Fact]
    public async Task Attempts_share_a_slow_look_up_and_the_log_names_it()
    {
        Listen(_first);
        var answer = new TaskCompletionSource<IPAddress[]>();
        Resolve(answer.Task);
        using var timeout = new CancellationTokenSource();
        var impatient = _host.DialAsync(Name, timeout.Token);
        await Eventually.HoldsAsync("the look-up begins", () => Task.FromResult(Volatile.Read(ref _lookUps) > 0));
        await Task.Delay(TimeSpan.FromSeconds(1.1));
        await _host.Loop.RunAsync(timeout.Cancel);
        Assert.Equal("cancelled", (await impatient).Problem);

        var patient = _host.DialAsync(Name);
        await _host.Loop.RunAsync(() => answer.SetResult([_first]));

        Assert.NotNull((await patient).Connection);
        Assert.Equal(1, _lookUps);
        Assert.Matches($@"^It takes long to connect to {Name}: name look-up \d{{4,}} ms$", _host.Log.Lines[0]);
    }

    [Fact]
    public async Task A_name_that_moves_is_looked_up_again()
    {
        Resolve(Task.FromException<IPAddress[]>(new SocketException((int)SocketError.HostNotFound)));
        Assert.False((await _host.DialAsync(Name)).IsRefused);

        await Eventually.HoldsAsync("there is another look-up", async () =>
        {
            await _host.DialAsync(Name);
            return _lookUps > 1;
        });
    }

    private void Resolve(Task<IPAddress[]> answer) => _host.Network.Names = new NameResolver(_host.Loop.Timers, _ =>
    {
        Interlocked.Increment(ref _lookUps);
        return answer;
    });

    private void Listen(IPAddress address, int backlog = 16)
    {
        var listener = NewSocket();
        listener.Bind(new IPEndPoint(address, _port));
        listener.Listen(backlog);
    }

    /// <summary>The system drops new connections while the backlog is full.</summary>
    private void ListenSilently(IPAddress address)
    {
        Listen(address, backlog: 1);
        for (var i = 0; i < 8; i++)
        {
            var socket = NewSocket();
            socket.Blocking = false;
            Assert.Throws<SocketException>(() => socket.Connect(address, _port));
        }
    }

    private Socket NewSocket()
    {
        _sockets.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        return _sockets[^1];
    }
}
