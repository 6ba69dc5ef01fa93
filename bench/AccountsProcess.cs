using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftKv.Extensions;

namespace RaftKv.Bench;

/// <summary>A server of <see cref="Accounts"/> with the server GC. It answers questions on its input.</summary>
internal sealed class AccountsProcess : IDisposable
{
    /// <summary>The command with which the bench starts itself as such a server.</summary>
    public const string Command = "class-server";

    private const long HeapBytes = 6L << 30;
    private const string LiveHeap = "live heap";

    private readonly Process _process;

    public AccountsProcess(int id, string[] addresses, string directory, bool keepsShadow, int version)
    {
        _process = Process.Start(new ProcessStartInfo("dotnet", [typeof(Accounts).Assembly.Location, Command])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            // A user's program has the runtime's own budgets.
            Environment =
            {
                ["DOTNET_gcServer"] = "1",
                ["DOTNET_GCHeapHardLimit"] = $"{HeapBytes:x}",
                ["DOTNET_GCGen0MaxBudget"] = "0",
                ["DOTNET_GCLOHThreshold"] = $"{85_000:x}",
            },
        })!;
        string[] settings =
        [
            $"Id={id}", $"DataDirectory={directory}", $"KeepShadow={keepsShadow}",
            Directory.Exists(directory) ? "Start=Serve" : "Start=Init",
            .. addresses.Select((address, position) => $"Members:{position + 1}={address}"),
        ];
        _process.StandardInput.WriteLine(string.Join('\t', settings));
        _process.StandardInput.WriteLine(version);
    }

    public static async Task ServeAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        // The servers' logs tell the cause of an election.
        if (Environment.GetEnvironmentVariable("BENCH_LOG") is not null)
            builder.Logging.AddConsole(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        var settings = Console.ReadLine()!.Split('\t');
        var section = new ConfigurationBuilder().AddCommandLine(settings).Build();
        _ = Console.ReadLine() switch
        {
            "1" => builder.Services.AddReplicated<Accounts>(section),
            "2" => builder.Services.AddReplicated<Accounts.WithNewField>(section),
            _ => builder.Services.AddReplicated<Accounts.WithRemovedField>(section),
        };
        using var host = builder.Build();
        await host.StartAsync();
        await Task.Factory.StartNew(Answer, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>The size of the class. It changes only at the end of a comparison or a snapshot.</summary>
    public Task<long> ClassBytesAsync() => AskAsync("raftkv_class_bytes");

    public Task<long> VersionAsync() => AskAsync("raftkv_class_version");

    public Task<long> LogEntriesAsync() => AskAsync("raftkv_log_entries");

    public Task<long> LiveHeapBytesAsync() => AskAsync(LiveHeap);

    /// <summary>Waits until the server has started, and has loaded its shadow.</summary>
    public async Task WaitUntilIdleAsync()
    {
        await ClassBytesAsync();
        TimeSpan before;
        do
        {
            before = _process.TotalProcessorTime;
            await Task.Delay(TimeSpan.FromSeconds(2));
            _process.Refresh();
        }
        while (_process.TotalProcessorTime - before > TimeSpan.FromMilliseconds(200));
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private static void Answer()
    {
        while (Console.ReadLine() is { } question)
            Console.WriteLine(question == LiveHeap ? GC.GetTotalMemory(forceFullCollection: true) : Read(question));
    }

    private static long Read(string metric)
    {
        var read = 0L;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument.Name == metric)
                own.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => read = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return read;
    }

    private async Task<long> AskAsync(string question)
    {
        await _process.StandardInput.WriteLineAsync(question);
        var answer = await _process.StandardOutput.ReadLineAsync() ?? throw new IOException("The server has ended.");
        return long.Parse(answer, CultureInfo.InvariantCulture);
    }
}
