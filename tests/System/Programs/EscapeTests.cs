using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.Runtime;
using RaftKv.Sim.World;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A program changes no real file and reaches no real address. Each refusal names its cause.</summary>
public sealed class EscapeTests : IClassFixture<SharedWorkers>, IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly SharedWorkers _workers;

    public EscapeTests(SharedWorkers workers)
    {
        _workers = workers;
        File.WriteAllText(Kept, "real");
    }

    private string Kept => _directory.File("kept");

    private string Folder => Path.GetDirectoryName(Kept)!;

    public void Dispose() => _directory.Dispose();

    [ProgramFact]
    public void Native_code_changes_no_real_file_and_reaches_no_real_listener()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var before = (File.GetLastWriteTimeUtc(Kept), File.GetAttributes(Kept));

        var options = Options("calls-natively", $"{Folder} {((IPEndPoint)listener.LocalEndpoint).Port}");

        Assert.Null(OrdinaryPrograms.Run(options, 1).Single().Violation);
        Assert.False(listener.Pending());
        Assert.Equal([Kept], Directory.GetFileSystemEntries(Folder));
        Assert.Equal("real", File.ReadAllText(Kept));
        Assert.Equal(before, (File.GetLastWriteTimeUtc(Kept), File.GetAttributes(Kept)));
    }

    [ProgramFact]
    public void A_finalizer_deletes_no_real_file()
    {
        var options = Options("leaves-a-file", Folder);
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), options);
        worker.Run(1);
        worker.Run(2);

        var trace = worker.Run(options.ScheduleOf(3), TextWriter.Null, recordsIncidents: false).Trace;

        Assert.True(File.Exists(Kept));
        Assert.Contains(trace, line => line.Text == "a finalizer was refused: True");
    }

    [ProgramFact]
    public void No_finalizer_continues_a_program_after_its_seed()
    {
        var options = Options("leaves-a-call", Folder);
        using var worker = new WorkerProcess(PrivateRuntime.Prepare(), options);
        Assert.Null(worker.Run(1).Violation);
        Assert.Null(worker.Run(2).Violation);

        var trace = worker.Run(options.ScheduleOf(3), TextWriter.Null, recordsIncidents: false).Trace;

        Assert.Contains(trace, line => line.Text == "a finalizer has run: False");
    }

    [ProgramTheory]
    [InlineData("handle")]
    [InlineData("component")]
    [InlineData("throwing")]
    public void No_inherited_finalizer_calls_the_program_and_no_finalizer_ends_the_worker(string kind)
    {
        var results = _workers.Trace(Options("leaves", kind), seeds: 3).ToList();

        Assert.All(results, result => Assert.Null(result.Violation));
        Assert.Equal(["a finalizer has called the program: False"], results[^1].Lines(TraceKind.Output));
    }

    [ProgramTheory]
    [InlineData("udp", "does not support UDP. Use TCP")]
    [InlineData("mapping", "does not support memory-mapped files (MMap). Use FileStream")]
    [InlineData("library", "does not support the native library fast_device. Choose a managed")]
    [InlineData("file", "xunit.v3.assert.dll, which is not in the program's deps.json. Add a reference")]
    [InlineData("bytes", "does not support loading an assembly from memory or from a stream. Generate")]
    public void A_refusal_names_the_feature_the_caller_and_a_way_round(string feature, string message)
    {
        var violation = _workers.Run(Options("uses", feature), 1).Single().Violation;
        Assert.Contains(message, violation, StringComparison.Ordinal);
        Assert.Contains("at RaftKv.Programs.Escapes.Use", violation, StringComparison.Ordinal);
    }

    /// <summary>It stands beside the program, and the test project's deps.json lists it.</summary>
    [ProgramFact]
    public void An_assembly_of_the_test_project_cannot_be_loaded_by_name() => Assert.Contains(
        "FileNotFoundException: Could not load file or assembly 'xunit.v3.assert",
        _workers.Run(Options("uses", "name"), 1).Single().Violation, StringComparison.Ordinal);

    [ProgramFact]
    public async Task A_worker_ends_with_its_parent()
    {
        // With --trace, nothing ends the worker but the end of its input. An argument marks it.
        var mark = $"{Guid.NewGuid()}";
        using (var parent = Process.Start(new ProcessStartInfo("dotnet",
        [
            Repository.ProgramOf("RaftKv.Sim"), "run", Options("yields", "").Program!, "--trace",
            "--args", $"yields 1 1 {mark}", "--seeds", "1..1", "--faults", "none",
        ])
        {
            RedirectStandardOutput = true,
        })!)
            Assert.Contains("PASSED", await parent.StandardOutput.ReadToEndAsync(), StringComparison.Ordinal);

        await Eventually.HoldsAsync("the worker ends", () => !Process.GetProcessesByName("dotnet").Any(IsMarked));

        bool IsMarked(Process process)
        {
            try
            {
                return File.ReadAllText($"/proc/{process.Id}/cmdline").Contains(mark, StringComparison.Ordinal);
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    private static ProgramOptions Options(string name, string arguments) =>
        OrdinaryPrograms.Options(name, FaultKinds.None, withClient: false) with
        {
            Nodes = 1,
            Arguments = $"{name} 1 1 {arguments}",
        };
}
