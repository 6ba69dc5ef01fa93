using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.SystemTests.Network;

/// <summary>A test that needs Linux's repair mode of sockets; skipped without the privilege for it.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class TcpRepairFactAttribute : FactAttribute
{
    private const int TcpRepair = 19;

    public TcpRepairFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = OperatingSystem.IsLinux() && IsPermitted() ? null : "This test needs Linux and CAP_NET_ADMIN.";

    /// <summary>Makes a socket close without telling its peer.</summary>
    public static void Repair(Socket socket) =>
        socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, TcpRepair, BitConverter.GetBytes(1));

    private static bool IsPermitted()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            Repair(socket);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
