using System.Text.Json.Serialization;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>The verdict on a seed.</summary>
internal enum SeedVerdict
{
    /// <summary>Every property held.</summary>
    Passed,

    /// <summary>A property was violated.</summary>
    Failed,

    /// <summary>The history exceeds the checker's budget, or a program has reached its CPU limit.</summary>
    Undecided,
}

/// <summary>The result of one seed.</summary>
internal sealed record SeedResult
{
    public required ulong Seed { get; init; }
    public required SeedVerdict Verdict { get; init; }

    /// <summary>The message of the violated property; null if none was violated.</summary>
    public string? Violation { get; init; }

    /// <summary>The name of the violated property; null if none was violated.</summary>
    public string? Property { get; init; }

    /// <summary>The exception that nothing has handled, with its stack; null if the seed has no such failure.</summary>
    public string? Exception { get; init; }

    /// <summary>True if a request has thrown that exception before the failure. It need not be the cause.</summary>
    public bool IsExceptionEarlier { get; init; }

    /// <summary>The stack of a program's unhandled exception, for the message of a failure; null: none.</summary>
    public string? Stack { get; init; }

    /// <summary>How often programs were started again after an exception without an excuse, by its type.</summary>
    public OrderedDictionary<string, long> Restarts { get; init; } = [];

    /// <summary>The time of the violation; null if there was none, or if it was found after the run.</summary>
    public long? FailedAtTicks { get; init; }

    /// <summary>Where the <see cref="Watchdog"/> has given the run up; null: it has ended.</summary>
    [JsonIgnore]
    public RunPlace? StuckAt { get; init; }

    /// <summary>A hash of all events. A seed has the same hash on every machine.</summary>
    public required UInt128 TraceHash { get; init; }

    public long Events { get; init; }
    public long Messages { get; init; }
    public int Operations { get; init; }
    public int UnknownOperations { get; init; }

    /// <summary>The leaders that were elected, if the scenario counts them.</summary>
    public int Elections { get; init; }

    /// <summary>The longest wait at a healthy majority, in election timeouts; null: nobody has timed it.</summary>
    public double? LongestWait { get; init; }

    /// <summary>The calls, events and locks that had a deadline while a minority was faulty.</summary>
    public long TimedCalls { get; init; }

    public TimeSpan SimulatedTime { get; init; }

    /// <summary>How often each <see cref="CountedFault"/> has struck.</summary>
    public OrderedDictionary<string, long> Faults { get; init; } = [];

    /// <summary>The names of the scenario's rare situations, and whether this run has reached each.</summary>
    public OrderedDictionary<string, bool> Situations { get; init; } = [];

    /// <summary>The checks that have judged the run, separated by semicolons.</summary>
    public string Checks { get; init; } = "";

    /// <summary>The properties of a <see cref="ProgramTest"/> whose condition was true at least once.</summary>
    public IReadOnlyList<string> ReachedProperties { get; init; } = [];

    /// <summary>The conditions that must be true in some seed, and whether each was in this one.</summary>
    public OrderedDictionary<string, bool> Assertions { get; init; } = [];

    /// <summary>What the scenario has tried, and must achieve in some seed.</summary>
    public IReadOnlyList<Expectation> Expectations { get; init; } = [];

    /// <summary>Scripts that might cause the same failure of programs, as JSON, if there is a trace.</summary>
    public IReadOnlyList<string> ScriptCandidates { get; init; } = [];

    /// <summary>One count for each service that has a previous build.</summary>
    public IReadOnlyList<DeploymentCount> Deployments { get; init; } = [];

    public bool HasDeploymentBegun { get; init; }

    /// <summary>Each <see cref="Symptom.Kind"/> that has occurred.</summary>
    public IReadOnlyList<string> SymptomKinds { get; init; } = [];

    /// <summary>The kind that has failed the seed; null: none has.</summary>
    public string? FailedSymptom { get; init; }

    /// <summary>The waits of starting copies that may be those of <see cref="Programs.Standbys"/>.</summary>
    public IReadOnlyList<string> UnexplainedWaits { get; init; } = [];

    /// <summary>The time at which the wait began, if the failure is a long wait.</summary>
    public long? WaitStartTicks { get; init; }

    /// <summary>The trace, if it was recorded.</summary>
    public IReadOnlyCollection<TraceLine> Trace { get; init; } = [];

    /// <summary>The lines of incidents after a violation that was found only when the run had ended.</summary>
    public IReadOnlyList<TraceLine> LaterLines { get; init; } = [];

    /// <summary>The <see cref="MessagesInFlight"/> at the violation, if the trace was recorded.</summary>
    public IReadOnlyList<TraceLine> InFlight { get; init; } = [];

    /// <summary>The smallest set of calls that contradict each other, if a history is not linearizable.</summary>
    [JsonIgnore]
    public IReadOnlyList<WrongCall> Contradiction { get; init; } = [];

    /// <summary>The states of the nodes, oldest first, if the trace was recorded.</summary>
    public IReadOnlyList<StateChange> States { get; init; } = [];

    /// <summary>The names of the hosts that are no clients.</summary>
    public IReadOnlyList<string> Servers { get; init; } = [];

    /// <summary>Interprets the trace.</summary>
    [JsonIgnore]
    public Vocabulary Vocabulary { get; init; } = Vocabulary.General;

    /// <summary>Chooses the lines about the part of the system that violated the property.</summary>
    [JsonIgnore]
    public Func<TraceLine, bool> ConcernsFailure { get; init; } = _ => true;

    /// <summary>The incidents that repeat the run, if they were recorded.</summary>
    public IReadOnlyList<PlannedIncident> Incidents { get; init; } = [];

    /// <summary>The result of a seed on which the simulator itself failed.</summary>
    public static SeedResult Broken(ulong seed, string problem) => new()
    {
        Seed = seed,
        Verdict = SeedVerdict.Failed,
        Violation = $"the simulator failed: {problem}",
        TraceHash = default,
    };

    /// <summary>The CPU time that another process has spent on this seed.</summary>
    public TimeSpan CpuElsewhere { get; init; }
}
