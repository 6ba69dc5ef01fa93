using System.Diagnostics.Metrics;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>The counters of a replica for <see cref="KvServerMeter"/>.</summary>
public sealed partial class Replica<TResult>
{
    /// <summary>The number of AppendEntries sent to followers, including heartbeats.</summary>
    internal long AppendEntriesSent { get; private set; }

    /// <summary>The number of callers whose proposal is not applied yet.</summary>
    internal int PendingProposals => _pending.Count;

    /// <summary>The number of callers whose proposal had no result: refused, replaced or unknown.</summary>
    internal long FailedProposals => _pending.Failed;

    /// <summary>Records the time from each proposal to its result.</summary>
    internal Histogram<double>? ProposalSeconds
    {
        set => _pending.Seconds = value;
    }

    /// <summary>How long the current flush of the log has taken. Any thread may read it.</summary>
    internal TimeSpan FlushAge => _flushBegan is > 0 and var began ? TimeSpan.FromTicks(Now() - began) : TimeSpan.Zero;

    /// <summary>The length of the newest durable snapshot with everything that it builds on.</summary>
    internal long SnapshotBytes => _persister.NewestSnapshot is { } file ? new SnapshotChain(file).StreamBytes : 0;

    /// <summary>The time of the last backup, in seconds since 1970; 0: never.</summary>
    internal long LastBackupSeconds { get; private set; }

    /// <summary>Records the duration of each flush of the log, as seen from the loop.</summary>
    internal Histogram<double>? FlushSeconds { get; set; }
}
