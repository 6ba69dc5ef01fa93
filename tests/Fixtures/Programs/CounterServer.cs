using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace RaftKv.Programs;

/// <summary>
/// Counts the requests that it gets, and answers each one with the new number after it is on the disk. A thread of its
/// own writes the file.
/// </summary>
/// <param name="isCareful">
/// If true, replaces the file in one step and flushes it. Otherwise, overwrites it in place and does not flush.
/// </param>
public sealed class CounterServer(bool isCareful) : IDisposable
{
    private const string Folder = "/data/counter";

    private readonly string _file = Path.Combine(Folder, "count.txt");
    private readonly BlockingCollection<(long Count, TaskCompletionSource Done)> _writes = [];
    private readonly Lock _lock = new();
    private long _count;

    public static async Task RunAsync(bool isCareful)
    {
        using var server = new CounterServer(isCareful);
        server.Load();
        new Thread(server.Write) { IsBackground = true }.Start();
        using var listener = new TcpListener(IPAddress.Any, 5000);
        listener.Start();
        while (true)
        {
            var client = await listener.AcceptTcpClientAsync();
            _ = Task.Run(() => server.ServeAsync(client));
        }
    }

    public void Dispose() => _writes.Dispose();

    private void Load()
    {
        Directory.CreateDirectory(Folder);
        if (File.Exists(_file))
            _count = long.Parse(File.ReadAllText(_file), CultureInfo.InvariantCulture);
        Console.WriteLine($"starts at {_count}");
    }

    private async Task ServeAsync(TcpClient client)
    {
        try
        {
            using var reader = new StreamReader(client.GetStream());
            await using var writer = new StreamWriter(client.GetStream()) { AutoFlush = true };
            while (await reader.ReadLineAsync().ConfigureAwait(false) is not null)
            {
                var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                long count;
                lock (_lock)
                {
                    count = ++_count;
                    _writes.Add((count, done));
                }

                await done.Task;
                await writer.WriteLineAsync($"{count}");
            }
        }
        catch (IOException problem)
        {
            Console.WriteLine($"a client is gone: {problem.Message}");
        }
    }

    private void Write()
    {
        foreach (var (count, done) in _writes.GetConsumingEnumerable())
        {
            if (isCareful)
                Replace($"{count}");
            else
                File.WriteAllText(_file, $"{count}");
            done.SetResult();
        }
    }

    private void Replace(string content)
    {
        using (var file = new FileStream(_file + ".new", FileMode.Create))
        {
            file.Write(System.Text.Encoding.UTF8.GetBytes(content));
            file.Flush(flushToDisk: true);
        }

        File.Move(_file + ".new", _file, overwrite: true);
        // The rename becomes durable with the next flush of any file.
        using var journal = new FileStream(Path.Combine(Folder, "journal"), FileMode.Create);
        journal.Flush(flushToDisk: true);
    }
}
