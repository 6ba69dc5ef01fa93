using RaftKv.Fixtures.Processes;

/// <summary>The runtime calls this in each server that answers a <see cref="HeapProbe"/>.</summary>
/// <remarks>It must have no namespace.</remarks>
internal static class StartupHook
{
    public static void Initialize() => new Thread(HeapProbe.Serve) { IsBackground = true }.Start();
}
