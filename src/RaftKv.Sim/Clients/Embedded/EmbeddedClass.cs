using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Clients;

/// <summary>The class of the embedded programs. Each byte of its snapshot stands for many in the heap.</summary>
internal sealed class EmbeddedClass
{
    /// <summary>So many bytes of the state take about 1 % of the heap.</summary>
    public const int BytesPerPercent = 200;

    private const long HeapBytesPerByte = EmbeddedProgram.LargeHeapBytes / 100 / BytesPerPercent;

    public EmbeddedClass(ScenarioRun run, Situations situations, TimeSpan electionTimeout)
    {
        var tested = new ClassUnderTest(typeof(Table)) { DrawsAwkward = false };
        var heaps = new ClassHeaps(run.World.Scheduler, HeapBytesPerByte, garbagePerCommand: 0);
        var pauses = new VersionPauses(run.World, situations);
        Options = new KvOptions
        {
            Class = new CheckedClass(tested.Class, new CallChecks(run, tested), heaps, pauses),
            ClassServing = new() { CompareEvery = electionTimeout * 2 },
        };
    }

    public KvOptions Options { get; }

    public static async Task WriteAsync(Clerk clerk, string key, string value) =>
        await new ReplicatedClient<Table>(clerk).CallAsync(table => table.Put(key, value));

    public static async Task<string?> ReadAsync(Clerk clerk, string key) =>
        await new ReplicatedClient<Table>(clerk).CallAsync(table => table.Get(key));

    [ClassVersion(1)]
    internal sealed class Table
    {
        private readonly Dictionary<string, string> _values = [];

        public void Put(string key, string value) => _values[key] = value;

        [Query]
        public string? Get(string key) => _values.GetValueOrDefault(key);
    }
}
