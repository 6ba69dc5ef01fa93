using System.IO.Pipes;
using System.Runtime;
using System.Runtime.InteropServices;

namespace RaftKv.Bench.Comparison;

/// <summary>Reads the counters of a server's garbage collector and compiler, if it runs on the .NET runtime.</summary>
internal sealed class HeapProbe : IDisposable
{
    private readonly NamedPipeClientStream _pipe;

    public HeapProbe(int processId)
    {
        _pipe = new NamedPipeClientStream(NameOf(processId));
        try
        {
            _pipe.Connect(TimeSpan.FromMilliseconds(100));
        }
        catch (TimeoutException)
        {
            // etcd and the native program load no hook. Their counters stay 0.
        }
    }

    /// <summary>Lets the servers that start from now on answer a probe.</summary>
    public static void Install() =>
        Environment.SetEnvironmentVariable("DOTNET_STARTUP_HOOKS", typeof(HeapProbe).Assembly.Location);

    /// <summary>Runs inside the server.</summary>
    public static void Serve()
    {
        using var pipe = new NamedPipeServerStream(NameOf(Environment.ProcessId));
        pipe.WaitForConnection();
        while (pipe.ReadByte() >= 0)
        {
            var counts = new Counts(
                GC.GetTotalAllocatedBytes(), GC.CollectionCount(0), GC.CollectionCount(2),
                JitInfo.GetCompiledMethodCount());
            pipe.Write(MemoryMarshal.AsBytes(new Span<Counts>(ref counts)));
        }
    }

    public Counts Read()
    {
        var counts = default(Counts);
        if (!_pipe.IsConnected)
            return counts;
        _pipe.WriteByte(0);
        _pipe.ReadExactly(MemoryMarshal.AsBytes(new Span<Counts>(ref counts)));
        return counts;
    }

    public void Dispose() => _pipe.Dispose();

    private static string NameOf(int processId) => $"raftkv-bench-{processId}";

    public readonly record struct Counts(long AllocatedBytes, int Collections, int FullCollections, long Compiled);
}
