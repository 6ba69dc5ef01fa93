using System.Net.Sockets;
using RaftKv.Etcd.Calls;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>A flushed response has left the account of memory, so little of it may stay in the heap.</summary>
public sealed class WriteBufferTests
{
    private const int MostBytes = 16 << 20;

    [LinuxFact]
    public async Task The_flushed_bytes_of_a_paused_client_take_less_than_half_the_memory_of_its_connection()
    {
        // The client of a Unix socket can count all bytes that the system has taken.
        using var directory = new TemporaryDirectory();
        var address = new UnixDomainSocketEndPoint(directory.File("socket"));
        await using var listener = await new AdmittingTransport(_ => { }).BindAsync(address);
        using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        await client.ConnectAsync(address);
        var connection = (await listener.AcceptAsync())!;

        var output = connection.Transport.Output;
        var response = new byte[1_000];
        var flushedBytes = 0;
        while (flushedBytes < MostBytes && await EndsSoonAsync(output.WriteAsync(response).AsTask()))
            flushedBytes += response.Length;
        var keptBytes = flushedBytes - client.Available;
        connection.Abort();
        await connection.DisposeAsync();

        Assert.True(keptBytes < ConnectionLimit.BytesPerConnection / 2, $"{keptBytes} bytes have stayed in the heap");
    }

    private static async Task<bool> EndsSoonAsync(Task flush) =>
        await Task.WhenAny(flush, Task.Delay(TimeSpan.FromSeconds(1))) == flush;
}
