namespace RaftKv.Sim.Programs;

/// <summary>
/// The simulator's behaviours that differ for a schedule of an earlier release. New seeds have the defaults, and
/// <see cref="Compatibility.FormerRules"/> has the other values.
/// </summary>
/// <remarks>
/// A corrected wrong result applies to all schedules. Add a member only if a released schedule of the tests would
/// otherwise lose its failure.
/// </remarks>
internal sealed record Behaviours
{
    /// <summary>The behaviours of this worker. Hooks are static, so they cannot get them as an argument.</summary>
    public static Behaviours Current { get; private set; } = new();

    /// <summary>Programs see their host's variables, time zone and system files, and not the worker's.</summary>
    public bool HidesRealMachine { get; init; } = true;

    /// <summary>The framework's locks, hash codes, lookups and random numbers do not pass between processes.</summary>
    public bool IsolatesFramework { get; init; } = true;

    /// <summary>Only its own host reaches a server that listens on localhost.</summary>
    public bool HasPrivateLoopback { get; init; } = true;

    /// <summary>Threads may switch before each call of a concurrent collection.</summary>
    public bool SwitchesAtCollections { get; init; } = true;

    /// <summary>Jumps of a wall clock are mostly small, and the repair undoes them.</summary>
    public bool HasMildClocks { get; init; } = true;

    /// <summary>Some faults strike at the moment of a message.</summary>
    public bool AimsFaultsAtMessages { get; init; } = true;

    /// <summary>TCP has the time-outs and options of Linux, and a crash closes connections in order.</summary>
    public bool HasLinuxTcp { get; init; } = true;

    /// <summary>Some seeds leave room for stalls that are aimed at a message.</summary>
    public bool StallsMessages { get; init; } = true;

    /// <summary>Other sessions may run between the statements of one request.</summary>
    public bool SplitsPostgresRequests { get; init; } = true;

    /// <summary>PostgreSQL has <c>fidelity.sql</c> and text search, and itself reports its time-outs.</summary>
    public bool HasPostgresFidelity { get; init; } = true;

    /// <summary>Redis runs scripts, and only one command or script at a time.</summary>
    public bool HasAtomicRedis { get; init; } = true;

    /// <summary>A folder lists its names in a random order.</summary>
    public bool ShufflesListings { get; init; } = true;

    /// <summary>A start may fail while a database is away, and errors of Redis and RabbitMQ are outages.</summary>
    public bool ExcusesOutages { get; init; } = true;

    /// <summary>Each process has its own <see cref="FrameworkStatics"/>.</summary>
    public bool HasCallbacksPerProcess { get; init; } = true;

    /// <summary>Verdicts follow the generic host's start, its background services and its stop after SIGTERM.</summary>
    public bool JudgesGenericHost { get; init; } = true;

    /// <summary>A <see cref="FailedStart"/> counts although the program catches it.</summary>
    public bool JudgesFailedStarts { get; init; } = true;

    /// <summary>The processors of each host.</summary>
    public int ProcessorCount { get; init; } = ProcessPool.Processors;

    /// <summary>The main method does not run on the pool.</summary>
    public bool MainHasOwnThread { get; init; } = true;

    /// <summary>Threads keep their static fields, and have repeatable hash codes and the names of .NET.</summary>
    public bool ThreadsHaveIdentity { get; init; } = true;

    /// <summary>The thread pool has a size: see <see cref="ProcessPool"/>.</summary>
    public bool LimitsPool { get; init; } = true;

    /// <summary>Threads may also switch at the <see cref="Runtime.ThreadPlaces"/>, and between items.</summary>
    public bool SwitchesAtPlaces { get; init; } = true;

    /// <summary>Polls and readings of the clock take the time that <see cref="CpuBurst"/> sets.</summary>
    public bool ChargesBursts { get; init; } = true;

    /// <summary>A blocking call times out by its host's clock.</summary>
    public bool WaitsFollowHostClock { get; init; } = true;

    /// <summary>A signal or an abandoned mutex goes straight to a thread that waits for it.</summary>
    public bool HandsOverSignals { get; init; } = true;

    /// <summary>A thread waits for another thread's static constructor.</summary>
    public bool AwaitsInitializers { get; init; } = true;

    /// <summary><see cref="WeakTargets"/> clears weak references, and not the real garbage collector.</summary>
    public bool HoldsWeakTargets { get; init; } = true;

    /// <summary>Each process has its own counters for the framework's identifiers.</summary>
    public bool HasIdentifiersPerProcess { get; init; } = true;

    /// <summary>Called once by a worker, before it loads a program.</summary>
    public void Install() => Current = this;
}
