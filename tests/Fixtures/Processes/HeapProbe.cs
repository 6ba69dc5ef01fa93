using System.IO.Pipes;
using System.Runtime;
using System.Runtime.InteropServices;

namespace RaftKv.Fixtures.Processes;

/// <summary>Reads the counters of a server's garbage collector and compiler, if it runs on the .NET runtime.</summary>
internal sealed class HeapProbe : IDisposable
{
    private const string HookVariable = "DOTNET_STARTUP_HOOKS";

    private readonly NamedPipeClientStream _pipe;

    public HeapProbe(int processId)
    {
        _pipe = new NamedPipeClientStream(NameOf(processId));
        try
        {
            _pipe.Connect(TimeSpan.FromMilliseconds(100));
            // A server that is killed would leave the file of its pipe behind.
            File.Delete(NameOf(processId));
        }
        catch (TimeoutException)
        {
            // etcd and the native program load no hook. Their counters stay 0.
        }
    }

    private enum Command : byte
    {
        Read,
        Collect,
        Exhaust,
        ExhaustAndKeep,
        AlternateSizes,
    }

    /// <summary>The environment of a node that answers a probe.</summary>
    public static IReadOnlyDictionary<string, string> Variables { get; } = new Dictionary<string, string>
    {
        [HookVariable] = typeof(HeapProbe).Assembly.Location,
        // The node sets this before its first socket, but the probe's pipe is an earlier one.
        ["DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS"] = "1",
    };

    /// <summary>Whether the server has loaded the hook.</summary>
    public bool IsConnected => _pipe.IsConnected;

    /// <summary>Lets the servers that start from now on answer a probe.</summary>
    public static void Install() => Environment.SetEnvironmentVariable(HookVariable, Variables[HookVariable]);

    /// <summary>Runs inside the server.</summary>
    public static void Serve()
    {
        using var pipe = new NamedPipeServerStream(NameOf(Environment.ProcessId));
        pipe.WaitForConnection();
        object[]? ballast = null;
        while (pipe.ReadByte() is >= 0 and var read)
        {
            var command = (Command)read;
            if (command == Command.Collect)
                GC.Collect();
            if (command is Command.Exhaust or Command.ExhaustAndKeep)
                ballast = FillHeap(keeps: command == Command.ExhaustAndKeep);
            if (command == Command.AlternateSizes)
                AllocateShortThenLongValues();
            var counts = new Counts(
                GC.GetTotalAllocatedBytes(), GC.CollectionCount(0), GC.CollectionCount(2),
                JitInfo.GetCompiledMethodCount());
            pipe.Write(MemoryMarshal.AsBytes(new Span<Counts>(ref counts)));
        }

        GC.KeepAlive(ballast);
    }

    /// <exception cref="IOException">The server has ended.</exception>
    public Counts Read() => _pipe.IsConnected ? Ask(Command.Read) : default;

    /// <summary>Runs a full collection in the server.</summary>
    /// <exception cref="IOException">The server has ended.</exception>
    public void Collect() => Ask(Command.Collect);

    /// <summary>Allocates in the server until that fails, and catches the exception there, as Kestrel would.</summary>
    /// <param name="keeps">Whether the heap stays full afterwards.</param>
    /// <exception cref="IOException">The server has ended.</exception>
    public void Exhaust(bool keeps) => Ask(keeps ? Command.ExhaustAndKeep : Command.Exhaust);

    /// <summary>Lets short and then long values fill four fifths of the server's heap, but never at once.</summary>
    /// <exception cref="IOException">The server has ended.</exception>
    public void AlternateSizes() => Ask(Command.AlternateSizes);

    public void Dispose() => _pipe.Dispose();

    private static string NameOf(int processId) => Path.Combine(Path.GetTempPath(), $"raftkv-probe-{processId}");

    private static void AllocateShortThenLongValues()
    {
        var store = Allocate(percentOfHeap: 50, valueBytes: 1_000);
        Allocate(percentOfHeap: 30, valueBytes: 1_000).Clear();
        Allocate(percentOfHeap: 30, valueBytes: 1_000_000).Clear();
        GC.KeepAlive(store);
    }

    private static List<byte[]> Allocate(int percentOfHeap, int valueBytes)
    {
        var count = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes * percentOfHeap / 100 / valueBytes;
        return [.. Enumerable.Range(0, (int)count).Select(_ => new byte[valueBytes])];
    }

    private static object[]? FillHeap(bool keeps)
    {
        // Small objects leave no gap for the server's own allocations.
        var slots = keeps ? 100 : 100_000;
        object[] chain = [];
        try
        {
            while (true)
            {
                var link = new object[slots];
                link[0] = chain;
                chain = link;
            }
        }
        catch (OutOfMemoryException)
        {
            return keeps ? chain : null;
        }
    }

    private Counts Ask(Command command)
    {
        var counts = default(Counts);
        _pipe.WriteByte((byte)command);
        _pipe.ReadExactly(MemoryMarshal.AsBytes(new Span<Counts>(ref counts)));
        return counts;
    }

    public readonly record struct Counts(long AllocatedBytes, int Collections, int FullCollections, long Compiled);
}
