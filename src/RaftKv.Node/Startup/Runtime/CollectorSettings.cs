using RaftKv.Hosting.Nodes;
using RaftKv.Terminals;

namespace RaftKv.Node.Startup;

/// <summary>
/// The garbage collector's settings. This program has those of a node, in its project file: with a small budget it
/// collects more often, and each pause is short enough for heartbeats. A measured client does better with the runtime's
/// own settings. The runtime reads them only when it starts, so a program that needs others starts itself again.
/// </summary>
internal static class CollectorSettings
{
    /// <summary>The memory of a busy node beside its heap: the runtime, compiled code and stacks.</summary>
    private const long BesideHeapBytes = 128L << 20;

    private const string BudgetVariable = "DOTNET_GCGen0MaxBudget";
    private const string SizeVariable = "DOTNET_GCgen0size";

    /// <summary>In a smaller heap, the usual generation 0 would take more than 3 % of it.</summary>
    private const long LargeHeapBytes = 512L << 20;

    private const int SmallBudgetBytes = 4 << 20;

    /// <summary>The memory of the container, or else of the machine. The runtime tells only a share of it.</summary>
    public static long MachineBytes
    {
        get
        {
            var percent = GC.GetConfigurationVariables().GetValueOrDefault("GCHighMemPercent") as long?;
            return GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes * 100 / (percent > 0 ? percent.Value : 90);
        }
    }

    private static bool HasOwnBudget => Environment.GetEnvironmentVariable(BudgetVariable) is not null;

    /// <summary>
    /// Starts this program again in the same process, with the runtime's own settings. Returns if that was done, or if
    /// the system cannot do this.
    /// </summary>
    public static void Reset(string[] arguments)
    {
        if (!HasOwnBudget)
            ProcessRestart.Try([.. NodeProcess.Program, .. arguments], VariablesFor(budgetBytes: 0));
    }

    /// <summary>Starts a node on Linux again with a smaller generation 0, if its heap is small.</summary>
    public static void FitBudgetToHeap()
    {
        if (OperatingSystem.IsLinux() && !HasOwnBudget && NodeMemory.LimitBytes < LargeHeapBytes)
            ProcessRestart.TryAsStarted(VariablesFor(SmallBudgetBytes));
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

    private static Dictionary<string, string> VariablesFor(int budgetBytes) =>
        new() { [BudgetVariable] = $"{budgetBytes:x}", [SizeVariable] = "0" };
}
