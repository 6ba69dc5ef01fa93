using System.Net;
using System.Net.Sockets;

namespace RaftKv.Hosting.Sockets;

/// <summary>Lets <c>::</c> mean all addresses on any machine, so that one configuration fits all of them.</summary>
internal static class WildcardAddress
{
    /// <summary>Returns 0.0.0.0 in place of <c>::</c> if the kernel has no IPv6, and otherwise the address.</summary>
    public static IPAddress FitToKernel(IPAddress address) => Fit(address, Socket.OSSupportsIPv6);

    public static IPAddress Fit(IPAddress address, bool hasIPv6) =>
        address.Equals(IPAddress.IPv6Any) && !hasIPv6 ? IPAddress.Any : address;
}
