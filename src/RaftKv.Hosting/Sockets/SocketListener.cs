using System.Net.Sockets;
using RaftKv.Platform;

namespace RaftKv.Hosting.Sockets;

/// <summary>Accepts connections until it is disposed.</summary>
internal sealed class SocketListener(SocketNetwork network, Socket socket, Action<IConnection> accept) : IDisposable
{
    /// <summary>The pause after a failed accept, for example when the process is out of file handles.</summary>
    private static readonly TimeSpan _pauseAfterFailure = TimeSpan.FromMilliseconds(100);

    private bool _disposed;

    /// <summary>The address it listens on, with the real port if port 0 was requested.</summary>
    public string LocalAddress { get; } = socket.LocalEndPoint!.ToString()!;

    /// <summary>Starts accepting.</summary>
    public async void Start(TimeProvider time)
    {
        // A connection may be waiting already, but the caller of Listen cannot handle it before Listen returns.
        await Task.Yield();
        while (!_disposed)
        {
            Socket accepted;
            try
            {
                accepted = await socket.AcceptAsync();
            }
            catch (Exception exception) when (SocketFailure.Includes(exception))
            {
                if (_disposed)
                    return;
                network.AcceptFailed(LocalAddress, exception.Message);
                await Task.Delay(_pauseAfterFailure, time);
                continue;
            }

            if (Adopt(accepted) is { } connection)
                Secure(connection);
        }
    }

    private async void Secure(SocketConnection connection)
    {
        if (!await network.SecureAsync(connection, LocalAddress))
            return;
        if (_disposed)
            connection.Dispose();
        else
            accept(connection);
    }

    private SocketConnection? Adopt(Socket accepted)
    {
        try
        {
            if (!_disposed && network.HasRoomFor(accepted))
                return network.Adopt(accepted);
            if (!_disposed)
                network.AcceptFailed(LocalAddress, FileHandles.NearlyAllInUse);
        }
        catch (Exception exception) when (SocketFailure.Includes(exception))
        {
            // The peer is gone already. Accept the next connection without a pause, or a stranger could slow us down.
            network.AcceptFailed(LocalAddress, exception.Message);
        }

        accepted.Dispose();
        return null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        socket.Dispose();
        network.Forget(this);
    }
}
