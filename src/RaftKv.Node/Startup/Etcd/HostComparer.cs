using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace RaftKv.Node.Startup;

/// <summary>Asks the name server whether two hosts in etcd's flags are the same machine.</summary>
/// <param name="cancellationToken">Ends the wait for a name.</param>
internal sealed class HostComparer(CancellationToken cancellationToken)
{
    private static readonly TimeSpan _retryInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>How long a name may stay unknown, as in etcd. A pod gets its name only after it has started.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);

    public Func<string, IPAddress[]> LookUp { get; init; } = Dns.GetHostAddresses;

    /// <summary>Whether the hosts have an IP address in common.</summary>
    /// <exception cref="UsageException">A name cannot be resolved.</exception>
    public bool AreSame(string first, string second) => Resolve(first).Intersect(Resolve(second)).Any();

    private IPAddress[] Resolve(string host)
    {
        if (IPAddress.TryParse(host, out var address))
            return [address];
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            try
            {
                return LookUp(host);
            }
            catch (SocketException failure)
            {
                if (Stopwatch.GetElapsedTime(began) >= Timeout)
                    throw new UsageException(
                        "--initial-cluster and --initial-advertise-peer-urls give this member different hosts, and "
                        + $"{host} cannot be resolved: {failure.Message}. Write the same URL in both.");
            }

            Task.Delay(_retryInterval, cancellationToken).GetAwaiter().GetResult();
        }
    }
}
