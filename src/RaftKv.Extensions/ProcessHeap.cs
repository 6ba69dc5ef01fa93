using System.Runtime;
using RaftKv.Hosting.Nodes;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>The heap of this process.</summary>
internal sealed class ProcessHeap : IProcessHeap
{
    public long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

    public long LiveBytes => LiveHeap.Bytes;

    public void CollectYoung() => GC.Collect(generation: 1);

    public void CollectInBackground() =>
        LiveHeap.Measure(wantsCollection: GCSettings.LatencyMode != GCLatencyMode.Batch);
}
