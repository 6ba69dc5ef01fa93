using System.Diagnostics;
using System.Runtime.CompilerServices;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using Xunit;
using static RaftKv.SystemTests.Programs.SmallSystems;

namespace RaftKv.SystemTests.Programs;

/// <summary>
/// Generated calls have the same results in the simulator, without faults, as on this machine and its real servers.
/// RAFTKV_CALLS sets the number of calls of each kind, and RAFTKV_CALLS_SEED their seed.
/// </summary>
[Collection(nameof(SmallSystemsGroup))]
public sealed class ComparisonTests(SharedWorkers workers)
{
    private static readonly string _seed = Environment.GetEnvironmentVariable("RAFTKV_CALLS_SEED") ?? "1";

    [ProgramFact]
    public Task Files_behave_as_on_Linux() => CompareAsync("files", calls: 4000, Bus);

    [ProgramFact]
    public Task Files_that_came_with_the_program_behave_as_on_Linux()
    {
        Deploy(Path.Combine(Path.GetDirectoryName(SmallSystems.Program)!, "deployed"));
        return CompareAsync("deployed-files", calls: 4000, Bus, prepare: Deploy);
    }

    [ProgramFact]
    public Task Sockets_behave_as_on_Linux() => CompareAsync("sockets", calls: 1500, Bus);

    [PostgresFact]
    public async Task Sessions_behave_as_on_an_unchanged_PostgreSQL()
    {
        await using var server = await RealServer.StartAsync("postgres", PostgresServer.Programs!);
        await CompareAsync(
            "sql", calls: 600, Database,
            $"Host=127.0.0.1;Port={server.Port};Username=postgres;GSS Encryption Mode=Disable");
    }

    [RabbitMqFact]
    public async Task The_broker_behaves_as_RabbitMQ()
    {
        await using var server = await RealServer.StartAsync("rabbitmq", RabbitMqFactAttribute.Programs);
        var address = $"amqp://guest:guest@127.0.0.1:{server.Port}";
        await CompareAsync("redeclarations", calls: 220, Bus, address);
        await CompareAsync("broker", calls: 600, Bus, address);
    }

    private static void Deploy(string folder)
    {
        for (var number = 0; number <= 500; number++)
        {
            Directory.CreateDirectory($"{folder}/{number}/a/a");
            File.WriteAllText($"{folder}/{number}/a/b", "inner");
            File.WriteAllText($"{folder}/{number}/b", "outer");
        }
    }

    private async Task CompareAsync(
        string kind, int calls, ServiceOptions server, string address = "", Action<string>? prepare = null)
    {
        var arguments = $"calls {kind} {_seed} {Environment.GetEnvironmentVariable("RAFTKV_CALLS") ?? $"{calls}"}";
        using var directory = new TemporaryDirectory();
        prepare?.Invoke(directory.File(""));
        string[] command = [SmallSystems.Program, .. arguments.Split(' ')];
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        var start = new ProcessStartInfo("dotnet", command)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["FOLDER"] = directory.File(""), [$"ConnectionStrings__{server.Name}"] = address },
        };
        var run = await Process.RunAndCaptureTextAsync(start, deadline.Token);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardError);
        var real = run.StandardOutput.TrimEnd('\n').Split('\n');

        var options = new ProgramOptions
        {
            Services = [server],
            Client = SmallSystems.Program,
            ClientArguments = arguments,
            Faults = FaultKinds.None,
            Duration = TimeSpan.FromHours(1),
        };
        var simulated = workers.Trace(options, seeds: 1).Single();

        Assert.Null(simulated.Violation);
        var lines = simulated.Lines(TraceKind.Output).ToList();
        Assert.Equal(real.Length, lines.Count);
        var difference = real.Zip(lines).FirstOrDefault(pair => pair.First != pair.Second);
        Assert.True(difference == default, $"real:      {difference.First}\nsimulated: {difference.Second}");
    }

    /// <summary>A server that <c>real-server.sh</c> runs on loopback.</summary>
    private sealed class RealServer(Process script, int port) : IAsyncDisposable
    {
        public int Port => port;

        public static async Task<RealServer> StartAsync(string kind, string programs)
        {
            var port = LoopbackPorts.First(3);
            var path = Path.Combine(Repository.Root, "tests/System/Programs/real-server.sh");
            var script = Process.Start(new ProcessStartInfo("/bin/sh", [path, kind, programs, $"{port}"])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
            if (await script.StandardOutput.ReadLineAsync() != "ready")
                Assert.Fail($"{kind} has not started: {await script.StandardError.ReadToEndAsync()}");
            return new RealServer(script, port);
        }

        public async ValueTask DisposeAsync()
        {
            script.StandardInput.Close();
            await script.WaitForExitAsync();
            script.Dispose();
        }
    }
}

/// <summary>A test that needs the real RabbitMQ; skipped where it is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class RabbitMqFactAttribute : FactAttribute
{
    public const string Programs = "/usr/lib/rabbitmq/bin";

    public RabbitMqFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = Directory.Exists(Programs) ? null : "RabbitMQ is not installed: apt-get install rabbitmq-server";
}
