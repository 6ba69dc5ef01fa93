using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Hosting.Nodes;

/// <summary>Fits the settings of a node to the memory of its process.</summary>
internal static class NodeMemory
{
    /// <summary>The runtime knows the limits of a container and of <c>DOTNET_GCHeapHardLimit</c>.</summary>
    public static long LimitBytes => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>The budget of all nodes in this process that have no account from <see cref="Fit"/>.</summary>
    public static MemoryBudget Budget { get; } = new(LimitBytes, () => LiveHeap.RecentBytes);

    /// <summary>The default quota of <c>serve</c>. It counts more for a key than the heap needs.</summary>
    public static long DefaultQuotaBytes => new MemoryPolicy(LimitBytes).DefaultQuotaBytes;

    /// <summary>Gives a server the whole heap, and lowers the limits that are too high for it.</summary>
    /// <param name="server">The settings of the server.</param>
    /// <param name="valueMegabytes">The most memory for values; 0: what the node can spare.</param>
    /// <param name="createScratchFile">Creates files for values; <see langword="null"/>: they stay in memory.</param>
    public static KvServerOptions Fit(
        KvServerOptions server, int valueMegabytes = 0, Func<IScratchFile>? createScratchFile = null)
    {
        var account = new MemoryAccount(LimitBytes);
        var bufferedBytes = Math.Min(server.Rpc.MaxBufferedBytes, account.ShareOf(MemoryUse.Connections));
        var valueBytes = valueMegabytes > 0 ? (long)valueMegabytes << 20 : long.MaxValue;
        return server with
        {
            Replica = LogShare.Fit(server.Replica, account, groups: 1),
            Rpc = server.Rpc with { MaxBufferedBytes = bufferedBytes },
            KeyValue = server.KeyValue with
            {
                Memory = account,
                ValueMemory = createScratchFile is null
                    ? null
                    : new ValueMemory(valueBytes, createScratchFile) { Account = account },
            },
        };
    }

    /// <summary>Settings for a store that a command only checks and describes, such as a backup.</summary>
    public static KvOptions ForReading() => new() { ValueMemory = ValueMemory.Discarding() };

    /// <summary>A line for the log if the quota is larger than the default; otherwise null.</summary>
    public static string? CapOf(KvOptions store)
    {
        var capBytes = new MemoryPolicy(LimitBytes).StoreBytes;
        return store.Limits.MaxStoreBytes <= DefaultQuotaBytes
            ? null
            : $"the quota is {store.Limits.MaxStoreBytes >> 20} MiB and the heap may take {LimitBytes >> 20} MiB, so "
                + "values of 1 KiB or more move to the disk when necessary. Keys, shorter values and the index of the "
                + $"history are capped at {capBytes >> 20} MiB";
    }
}
