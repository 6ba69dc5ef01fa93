using System.Text;
using RaftKv.Platform;

namespace Samples;

/// <summary>A server that keeps orders in a file. It reaches the world only through its platform.</summary>
/// <param name="platform">The network and the disk.</param>
/// <param name="flushesFirst">False for the bug: the shop confirms an order before it is on the disk.</param>
internal sealed class Shop(NodePlatform platform, bool flushesFirst)
{
    private const string Address = "shop";

    public List<string> Orders { get; } = [];

    public bool IsOpen { get; private set; }

    /// <summary>Sends an order from another host.</summary>
    /// <returns>Whether the shop has confirmed it.</returns>
    public static async Task<bool> OrderAsync(NodePlatform customer, string order)
    {
        using var connection = (await customer.Network.ConnectAsync(Address, CancellationToken.None)).Connection;
        if (connection is null)
            return false;
        var answer = new LineReader();
        connection.Start(answer);
        connection.Send(Encoding.ASCII.GetBytes($"{order}\n"));
        return await answer.Line == "confirmed";
    }

    /// <summary>Reads the earlier orders, and begins to take new ones.</summary>
    public async Task OpenAsync()
    {
        var file = await platform.Disk.OpenAsync("orders");
        await platform.Disk.FlushDirectoryAsync();
        var stored = new byte[file.Length];
        await file.ReadAsync(0, stored);
        Orders.AddRange(Encoding.ASCII.GetString(stored).Split(['\n', '\0'], StringSplitOptions.RemoveEmptyEntries));
        platform.Network.Listen(Address, connection => Serve(connection, file));
        IsOpen = true;
    }

    // An exception of an async void method ends the process, which is right after an error of the disk.
    private async void Serve(IConnection connection, IDiskFile file)
    {
        var request = new LineReader();
        connection.Start(request);
        if (await request.Line is not { } order)
            return;
        Orders.Add(order);
        // The first line break ends a line that a crash has torn.
        file.Write(file.Length, Encoding.ASCII.GetBytes($"\n{order}\n"));
        if (flushesFirst)
            await file.FlushAsync();
        connection.Send("confirmed\n"u8);
        if (flushesFirst)
            return;
        // Waiting lets one flush store several orders.
        await Task.Delay(TimeSpan.FromMilliseconds(100), platform.Time);
        await file.FlushAsync();
    }
}
