using RaftKv.KeyValue;

namespace RaftKv.Rpc;

/// <summary>Counts a node's refusals by their cause. Any thread may use it.</summary>
internal sealed class RefusalCounts
{
    private readonly long[] _counts = new long[Enum.GetValues<RefusalCause>().Length];

    public long this[RefusalCause cause] => Volatile.Read(ref _counts[(int)cause]);

    public void Add(RefusalCause cause) => Interlocked.Increment(ref _counts[(int)cause]);

    /// <summary>Counts a refusal, and returns the reply that tells a Clerk to retry.</summary>
    public KvReply Busy(RefusalCause cause, string detail)
    {
        Add(cause);
        return new KvReply(KvStatus.Busy, detail);
    }
}
