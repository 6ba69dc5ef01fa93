using RaftKv.Bench.Comparison;

/// <summary>The runtime calls this in each server that a bench starts. It must have no namespace.</summary>
internal static class StartupHook
{
    public static void Initialize() => new Thread(HeapProbe.Serve) { IsBackground = true }.Start();
}
