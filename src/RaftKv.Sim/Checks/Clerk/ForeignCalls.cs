using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Workload;

/// <summary>Tells the checks of the writes of a Clerk outside the workload, such as the operator's.</summary>
internal sealed class ForeignCalls(Action<KvRequest> excuse) : IClerkObserver
{
    public void Invoked(ClerkOperation operation) => excuse(operation.Request);

    public void Completed(ClerkOperation operation, in KvResult result)
    {
    }

    public void Failed(ClerkOperation operation, string reason)
    {
    }

    public void Unknown(ClerkOperation operation, string reason)
    {
    }
}
