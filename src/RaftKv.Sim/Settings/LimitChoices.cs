using RaftKv.KeyValue;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Settings;

/// <summary>The choices for each of the <see cref="KvLimits"/>. By default, there is only the product's.</summary>
internal sealed record LimitChoices
{
    public int[] KeyBytes { get; init; } = [KvLimits.Default.MaxKeyBytes];
    public int[] ValueBytes { get; init; } = [KvLimits.Default.MaxValueBytes];
    public int[] ScanItems { get; init; } = [KvLimits.Default.MaxScanItems];
    public int[] ScanBytes { get; init; } = [KvLimits.Default.MaxScanBytes];
    public int[] TransactionOperations { get; init; } = [KvLimits.Default.MaxTransactionOperations];
    public int[] TransactionBytes { get; init; } = [KvLimits.Default.MaxTransactionBytes];
    public long[] StoreBytes { get; init; } = [KvLimits.Default.MaxStoreBytes];
    public int[] PendingPerSession { get; init; } = [KvLimits.Default.MaxPendingPerSession];
    public double[] SessionSeconds { get; init; } = [KvLimits.Default.SessionTimeout.TotalSeconds];

    /// <summary>For short time-outs: fewer sessions than Clerks work only if abandoned ones expire soon.</summary>
    public int[] Sessions { get; init; } = [KvLimits.Default.MaxSessions];

    public KvLimits Draw(IDecisions choose)
    {
        var sessionSeconds = choose.One(SessionSeconds);
        return new KvLimits
        {
            MaxKeyBytes = choose.One(KeyBytes),
            MaxValueBytes = choose.One(ValueBytes),
            MaxScanItems = choose.One(ScanItems),
            MaxScanBytes = choose.One(ScanBytes),
            MaxTransactionOperations = choose.One(TransactionOperations),
            MaxTransactionBytes = choose.One(TransactionBytes),
            MaxStoreBytes = choose.One(StoreBytes),
            MaxPendingPerSession = choose.One(PendingPerSession),
            SessionTimeout = TimeSpan.FromSeconds(sessionSeconds),
            MaxSessions = sessionSeconds <= 1 ? choose.One(Sessions) : KvLimits.Default.MaxSessions,
        };
    }
}
