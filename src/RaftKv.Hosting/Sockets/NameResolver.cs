using System.Net;

namespace RaftKv.Hosting.Sockets;

/// <summary>
/// Looks up the addresses of servers. The system's resolver cannot be cancelled and blocks a thread, so all callers
/// share one look-up of a name. Its result stays valid for as long as it took: a caller that gave up on a slow name
/// server finds the result with its next attempt. Use it on the loop only.
/// </summary>
/// <param name="time">The clock of the loop.</param>
/// <param name="lookUp">Asks the system's resolver.</param>
internal sealed class NameResolver(TimeProvider time, Func<string, Task<IPAddress[]>> lookUp)
{
    private const int MostTurns = 1024;

    private readonly Dictionary<string, Task<IPAddress[]>> _lookUps = [];
    private readonly Dictionary<HostPort, int> _turns = [];

    /// <summary>
    /// Returns the end points of a server. Each call begins with the next one, because an address may accept
    /// connections and never answer.
    /// </summary>
    /// <exception cref="System.Net.Sockets.SocketException">The name cannot be resolved.</exception>
    public async ValueTask<IPEndPoint[]> ResolveAsync(HostPort server, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(server.Host, out var address))
            return [new IPEndPoint(address, server.Port)];
        if (!_lookUps.TryGetValue(server.Host, out var shared))
        {
            shared = lookUp(server.Host);
            _lookUps.Add(server.Host, shared);
            ForgetLater(server.Host, shared);
        }

        var addresses = await shared.WaitAsync(cancellationToken);
        var first = addresses.Length > 1 ? NextTurn(server, addresses.Length) : 0;
        return [.. addresses[first..].Concat(addresses[..first]).Select(found => new IPEndPoint(found, server.Port))];
    }

    private int NextTurn(HostPort server, int count)
    {
        var turn = _turns.GetValueOrDefault(server) % count;
        if (_turns.Count >= MostTurns)
            _turns.Clear();
        _turns[server] = turn + 1;
        return turn;
    }

    private async void ForgetLater(string host, Task shared)
    {
        var began = time.GetTimestamp();
        await shared.ConfigureAwait(
            ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(time.GetElapsedTime(began), time);
        _lookUps.Remove(host);
    }
}
