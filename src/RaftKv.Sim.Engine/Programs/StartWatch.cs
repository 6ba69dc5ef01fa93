using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Tells whether a database is away during the start of a process. Many services end then, and rely on being started
/// again. The start is over when the process answers a request, or has run for some seconds without waiting for a
/// database.
/// </summary>
internal sealed class StartWatch(Scheduler scheduler)
{
    private const long LongestStartTicks = 5 * TimeSpan.TicksPerSecond;

    /// <summary>A database that is silent for this long counts as away.</summary>
    private const long SilenceTicks = TimeSpan.TicksPerSecond;

    private long _lastAnswerTicks = scheduler.NowTicks;
    private long? _waitsSinceTicks;
    private long _ownTicks;

    /// <summary>True if a connection has failed, or an answer was late, at some time during the start.</summary>
    private bool _hasMissedDatabase;

    /// <summary>True if a connection has failed while the process waited, and no answer has come since.</summary>
    private bool _hasLostAnswer;

    /// <summary>True if the process has sent on a connection that it has accepted.</summary>
    public bool HasServed { get; private set; }

    /// <summary>True if the last attempt to reach a database has come to nothing.</summary>
    public bool IsDatabaseAway => _hasLostAnswer || IsAnswerLate;

    /// <summary>True if a database has been away at any time, also after the start.</summary>
    public bool HasMissedDatabase => _hasMissedDatabase || IsAnswerLate;

    public bool MissesDatabase
    {
        get
        {
            var ownTicks = _ownTicks + (_waitsSinceTicks is null ? scheduler.NowTicks - _lastAnswerTicks : 0);
            return !HasServed && ownTicks <= LongestStartTicks && HasMissedDatabase;
        }
    }

    private bool IsAnswerLate => scheduler.NowTicks - _waitsSinceTicks >= SilenceTicks;

    /// <summary>Notes that the process connects or sends to a database.</summary>
    public void Asked()
    {
        if (_waitsSinceTicks is not null)
            return;
        _ownTicks += scheduler.NowTicks - _lastAnswerTicks;
        _waitsSinceTicks = scheduler.NowTicks;
    }

    /// <summary>Notes that the process has read bytes from a database.</summary>
    public void Answered()
    {
        Asked();
        _hasMissedDatabase |= IsAnswerLate;
        _hasLostAnswer = false;
        _waitsSinceTicks = null;
        _lastAnswerTicks = scheduler.NowTicks;
    }

    /// <summary>Notes that a connection to a database has failed, or that the database has closed it.</summary>
    public void Failed()
    {
        _hasMissedDatabase = true;
        _hasLostAnswer |= _waitsSinceTicks is not null;
    }

    /// <summary>Notes that the process closes a connection to a database. A goodbye gets no answer.</summary>
    public void Closed()
    {
        if (!IsDatabaseAway)
            Answered();
    }

    /// <summary>Notes that the process sends on a connection that it has accepted.</summary>
    public void Served() => HasServed = true;
}
