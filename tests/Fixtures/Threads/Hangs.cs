using System.Net;
using System.Net.Sockets;
using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Programs that get stuck.</summary>
internal static class Hangs
{
    public static void Deadlock()
    {
        object first = new(), second = new();
        Begin(() => Transfer(first, second));
        Transfer(second, first);
    }

    public static bool GivesUpOnDeadlock() => Begin(Deadlock).Join(5000);

    public static int Initializer() => Settings.Value;

    public static void Semaphore() => new SemaphoreSlim(0).Wait();

    public static async Task<bool> DeadTaskAsync()
    {
        var done = new TaskCompletionSource<bool>();
        _ = Task.Run(() => done.SetResult(bool.Parse("perhaps")));
        for (var attempt = 0; attempt < 1000; attempt++)
            await Task.FromException(new IOException("observed")).ContinueWith(task => task.Exception);
        return await done.Task;
    }

    public static async Task<bool> LostExceptionAsync()
    {
        _ = Task.Run(() => bool.Parse("perhaps"));
        await Task.Delay(100);
        return true;
    }

    public static async Task<bool> LostInLinqAsync()
    {
        _ = Task.Run(() => Array.Empty<int>().First());
        await Task.Delay(100);
        return true;
    }

    public static async Task<bool> HarmlessExceptionsAsync()
    {
        _ = Task.Run(() => File.ReadAllText("missing"));
        _ = Task.Run(() => new HttpResponseMessage(HttpStatusCode.BadGateway).EnsureSuccessStatusCode());
        var late = Task.Run(() => bool.Parse("perhaps"));
        await Task.Delay(20_000);
        return late.Exception is not null;
    }

    public static async Task<bool> TrafficAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        while (true)
        {
            await client.GetStream().WriteAsync(new byte[1]);
            await Task.Delay(1000);
        }
    }

    private static void Transfer(object from, object to)
    {
        lock (from)
        {
            Thread.Sleep(100);
            lock (to)
                Console.WriteLine("transferred");
        }
    }

    private static class Settings
    {
        static Settings() => Begin(() => Value = 1).Join();

        public static int Value { get; private set; }
    }
}
