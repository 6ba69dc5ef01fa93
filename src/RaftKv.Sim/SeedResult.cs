using System.Text.Json.Serialization;
using RaftKv.Consensus;
using RaftKv.Linearizability;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>The verdict on a seed.</summary>
internal enum SeedVerdict
{
    /// <summary>Every property held.</summary>
    Passed,

    /// <summary>A property was violated.</summary>
    Failed,

    /// <summary>The checker's budget was not enough to judge the history.</summary>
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

    /// <summary>The time of the violation; null if there was none, or if it was found after the run.</summary>
    public long? FailedAtTicks { get; init; }

    /// <summary>A hash of all events. A seed has the same hash on every machine.</summary>
    public required UInt128 TraceHash { get; init; }

    public required long Events { get; init; }
    public required long Messages { get; init; }
    public required int Operations { get; init; }
    public required int UnknownOperations { get; init; }
    public required int Elections { get; init; }
    public required TimeSpan SimulatedTime { get; init; }

    /// <summary>The rare situations that the run has reached; null if it did not look for them.</summary>
    [JsonIgnore]
    public Situations? Situations { get; init; }

    /// <summary>The properties of a <see cref="ProgramTest"/> whose condition was true at least once.</summary>
    public IReadOnlyList<string> ReachedProperties { get; init; } = [];

    /// <summary>The trace, if it was recorded.</summary>
    public IReadOnlyCollection<TraceLine> Trace { get; init; } = [];

    /// <summary>
    /// The smallest set of operations that contradict each other, if the history is not linearizable and the trace was
    /// recorded.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyList<Operation<KvInput, KvOutput>> Contradiction { get; init; } = [];

    /// <summary>The group that violated the property, if the trace was recorded.</summary>
    [JsonIgnore]
    public GroupId Group { get; init; }

    /// <summary>The logs of this group's servers at the end, if the trace was recorded.</summary>
    public IReadOnlyList<string> Logs { get; init; } = [];

    /// <summary>The incidents that repeat the run, if they were recorded.</summary>
    public IReadOnlyList<PlannedIncident> Incidents { get; init; } = [];

    /// <summary>The result of a seed on which the simulator itself failed.</summary>
    public static SeedResult Broken(ulong seed, string problem) => new()
    {
        Seed = seed,
        Verdict = SeedVerdict.Failed,
        Violation = $"the simulator failed: {problem}",
        TraceHash = default,
        Events = 0,
        Messages = 0,
        Operations = 0,
        UnknownOperations = 0,
        Elections = 0,
        SimulatedTime = TimeSpan.Zero,
    };

    /// <summary>The CPU time that another process has spent on this seed.</summary>
    public TimeSpan CpuElsewhere { get; init; }

    /// <summary>The command that runs this seed again.</summary>
    public string ReplayCommand => ReplayCommandOf(Seed);

    /// <summary>The command that runs a seed again.</summary>
    public static string ReplayCommandOf(ulong seed) => ReplayCommandOf($"{seed}");

    /// <summary>The command that runs a schedule in a file again.</summary>
    public static string ReplayCommandOf(string file) =>
        $"dotnet run -c Release --project src/RaftKv.Sim -- replay {file}";
}
