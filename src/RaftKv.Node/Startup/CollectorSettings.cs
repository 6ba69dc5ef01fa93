using RaftKv.Terminals;

namespace RaftKv.Node.Startup;

/// <summary>
/// The garbage collector's settings. This program has those of a node, in its project file: with a small budget it
/// collects more often, and each pause is short enough for heartbeats. A measured client does better with the runtime's
/// own settings. The runtime reads them only when it starts, so the client starts itself again.
/// </summary>
internal static class CollectorSettings
{
    /// <summary>The memory of a busy node beside its heap: the runtime, compiled code and stacks.</summary>
    private const long BesideHeapBytes = 128L << 20;

    private const string BudgetVariable = "DOTNET_GCGen0MaxBudget";

    /// <summary>The memory of the container, or else of the machine. The runtime tells only a share of it.</summary>
    public static long MachineBytes
    {
        get
        {
            var percent = GC.GetConfigurationVariables().GetValueOrDefault("GCHighMemPercent") as long?;
            return GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes * 100 / (percent > 0 ? percent.Value : 90);
        }
    }

    /// <summary>
    /// Starts this program again in the same process, with the runtime's own settings. Returns if that was done, or if
    /// the system cannot do this.
    /// </summary>
    public static void Reset(string[] arguments)
    {
        if (Environment.GetEnvironmentVariable(BudgetVariable) is not null)
            return;
        var variables = new Dictionary<string, string> { [BudgetVariable] = "0" };
        ProcessRestart.Try([.. NodeProcess.Program, .. arguments], variables);
    }

    /// <summary>
    /// Lowers the limit of the heap in a small container. The runtime leaves a quarter of the container for everything
    /// else, and lets garbage fill the rest. Below 512 MiB, that quarter is too little.
    /// </summary>
    public static void FitHeapToContainer()
    {
        var memory = GC.GetGCMemoryInfo();
        // The runtime does not tell the size of the container, but its threshold is 90 % of that.
        var containerBytes = memory.HighMemoryLoadThresholdBytes / 9 * 10;
        var heapBytes = Math.Max(containerBytes - BesideHeapBytes, containerBytes / 2);
        var isContainer = memory.TotalAvailableMemoryBytes < memory.HighMemoryLoadThresholdBytes;
        if (!isContainer || heapBytes >= memory.TotalAvailableMemoryBytes)
            return;
        AppContext.SetData("GCHeapHardLimit", (ulong)heapBytes);
        GC.RefreshMemoryLimit();
    }
}
