using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Configuration;

namespace RaftKv.Extensions;

/// <summary>
/// The port and the directory of one server in a test. The server disposes it at its end. The container does so, too,
/// because wrong settings leave no server.
/// </summary>
internal sealed class TemporaryServer : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("raftkv-");
    private readonly Socket _reservation = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private Action? _undo;

    /// <summary>Makes a server the only member of a new cluster. Its limits and timeouts stay as they are.</summary>
    /// <param name="options">The server's settings.</param>
    /// <param name="directory">The program's own setting of the directory. Its state machine may read that.</param>
    public void Isolate(ServerHostOptions options, IConfigurationSection directory)
    {
        options.Id = 1;
        options.Members = new() { ["1"] = ReserveAddress() };
        options.ListenAddress = "";
        // A machine may put its files beside the data directory, so that is one level down.
        options.DataDirectory = _directory.CreateSubdirectory("data").FullName;
        var real = directory.Value;
        directory.Value = options.DataDirectory;
        _undo = () => directory.Value = real;
        options.Start = ServerStart.Init;
        options.WaitForAllMembers = false;
        // The certificates of a deployment are not valid for this address, and a test's machine may lack them.
        options.CaFile = options.CertFile = options.KeyFile = options.ClientCaFile = "";
        options.Permissions = null;
    }

    public void Dispose()
    {
        Interlocked.Exchange(ref _undo, null)?.Invoke();
        _reservation.Dispose();
        try
        {
            _directory.Delete(recursive: true);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // It is deleted already, or a virus scanner holds a file. A leftover must not fail a test.
        }
    }

    /// <summary>
    /// Linux chooses free ports at random, so a parallel test could get this one before the server listens. There, a
    /// bound socket keeps others away, and still lets the server listen. Other systems would refuse the server.
    /// </summary>
    private string ReserveAddress()
    {
        _reservation.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var address = $"{_reservation.LocalEndPoint}";
        if (!OperatingSystem.IsLinux())
            _reservation.Dispose();
        return address;
    }
}
