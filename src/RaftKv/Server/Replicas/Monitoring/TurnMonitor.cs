using Microsoft.Extensions.Logging;
using RaftKv.Consensus;
using RaftKv.Platform;

namespace RaftKv.Server;

/// <summary>A part of a turn, between two measurements of the time.</summary>
internal enum TurnWork
{
    /// <summary>Passed all inputs to the consensus core.</summary>
    Inputs,

    /// <summary>Gave writes to the storage, told callers of decisions and sent messages.</summary>
    Effects,

    /// <summary>Applied an entry and answered its caller.</summary>
    Entry,

    /// <summary>Started a snapshot of the state.</summary>
    Cut,

    /// <summary>Answered reads that were waiting for an entry.</summary>
    Reads,
}

/// <summary>
/// Times the turns of a replica. A long turn delays everything else, even heartbeats. So a turn that takes more than a
/// tenth of the heartbeat interval is logged with its longest part, at most once in 10 s. The first 10 s do not count:
/// the runtime compiles the code while it runs for the first time.
/// </summary>
internal sealed class TurnMonitor(NodePlatform platform, RaftOptions options, ILogger logger)
{
    private const long TicksBetweenReports = 10 * TimeSpan.TicksPerSecond;

    private readonly long _limit = (options.HeartbeatInterval / 10).Ticks;
    private readonly long _origin = platform.Time.GetTimestamp();
    private long _began;
    private TimeSpan _collectedBefore;
    private long _last;
    private (TurnWork Work, long Detail, int Bytes) _longest;
    private long _longestTicks;
    private long _reported = -TicksBetweenReports;
    private int _unreported;

    /// <summary>Whether the turn has used half of its time. Then work that can wait moves to the next turn.</summary>
    public bool IsLong => _last - _began > _limit / 2;

    /// <summary>Whether the process is so young that long turns are normal.</summary>
    public bool IsWarmingUp => Now() < TicksBetweenReports;

    /// <summary>Starts a turn.</summary>
    public void Begin()
    {
        _began = _last = Now();
        _longestTicks = 0;
        _collectedBefore = platform.CollectorPauses();
    }

    /// <summary>Measures the work since the last call.</summary>
    /// <param name="work">The kind of work.</param>
    /// <param name="detail">The number of inputs, or the index of the entry.</param>
    /// <param name="bytes">The length of the entry.</param>
    public void Measure(TurnWork work, long detail = 0, int bytes = 0)
    {
        var now = Now();
        if (now - _last > _longestTicks)
            (_longest, _longestTicks) = ((work, detail, bytes), now - _last);
        _last = now;
    }

    /// <summary>Ends the turn and reports it if it was too long.</summary>
    public void End()
    {
        if (_last - _began <= _limit || IsWarmingUp)
            return;
        if (_last - _reported < TicksBetweenReports)
        {
            _unreported++;
            return;
        }

        // A garbage collection can interrupt any work, so do not blame the work that was running.
        var collected = (platform.CollectorPauses() - _collectedBefore).Ticks;
        var (ticks, cause) = collected > _longestTicks / 2
            ? (collected, $"garbage collection, during {Describe(_longest)}")
            : (_longestTicks, Describe(_longest));
        var unreported = _unreported == 0 ? "" : $"; {_unreported} more long turns since the last message";
        ReplicaLog.LongTurn(
            logger, options.Id, Milliseconds(_last - _began), Milliseconds(ticks), cause, unreported);
        (_reported, _unreported) = (_last, 0);
    }

    private static string Describe((TurnWork Work, long Detail, int Bytes) part) => part.Work switch
    {
        TurnWork.Inputs => $"{part.Detail} inputs",
        TurnWork.Effects => "storage writes, responses and messages",
        TurnWork.Entry => $"applying entry {part.Detail} of {part.Bytes} bytes",
        TurnWork.Cut => $"starting the snapshot at {part.Detail}",
        _ => "answering reads",
    };

    private static long Milliseconds(long ticks) => ticks / TimeSpan.TicksPerMillisecond;

    private long Now() => platform.Time.GetElapsedTime(_origin).Ticks;
}
