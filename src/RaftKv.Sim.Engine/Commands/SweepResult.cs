using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftKv.Sim.Commands;

/// <summary>
/// The result of a sweep or of one of its shards, as <c>sweep --json</c> prints it. The results of all shards add up to
/// the result of the whole sweep.
/// </summary>
internal sealed record SweepResult
{
    private static readonly JsonSerializerOptions _json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.CamelCase) },
    };

    /// <summary>The verdict. It is also undecided if some of the requested seeds have not run.</summary>
    public SeedVerdict Verdict => this switch
    {
        { Failed: > 0 } => SeedVerdict.Failed,
        { Seeds: 0 } => SeedVerdict.Undecided,
        { Undecided: > 0 } or { Unrun: > 0 } or { IsInterrupted: true } => SeedVerdict.Undecided,
        { NeverTrue.Count: > 0 } or { Missed.Count: > 0 } or { MissedDeployment: not null } => SeedVerdict.Failed,
        _ => SeedVerdict.Passed,
    };

    /// <summary>How many seeds ran.</summary>
    public required long Seeds { get; init; }

    public required int Failed { get; init; }
    public required int Undecided { get; init; }

    /// <summary>How many of the requested seeds did not run.</summary>
    public required ulong Unrun { get; init; }

    /// <summary>The shards whose results a merge has not got.</summary>
    [JsonIgnore]
    public IReadOnlyList<string> MissingShards { get; init; } = [];

    public required bool IsInterrupted { get; init; }
    public required long Operations { get; init; }
    public required long UnknownOperations { get; init; }
    public required long Elections { get; init; }
    public required long Events { get; init; }
    public required double SimSeconds { get; init; }
    public required double CpuSeconds { get; init; }
    public required double WallSeconds { get; init; }

    /// <inheritdoc cref="SeedResult.LongestWait"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public double? LongestWait { get; init; }

    /// <inheritdoc cref="SeedResult.TimedCalls"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long TimedCalls { get; init; }

    /// <summary>The same whenever the same code runs the same seeds, in any order and on any machine.</summary>
    public required string Hash { get; init; }

    /// <summary>How many seeds reached each rare situation. Empty if the seeds did not look for them.</summary>
    public OrderedDictionary<string, int> Situations { get; init; } = [];

    /// <summary>How often each kind of fault has struck. A saved result may lack this.</summary>
    public OrderedDictionary<string, long> Faults { get; init; } = [];

    /// <summary>In how many seeds each condition was true that must be true in some; null: there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public OrderedDictionary<string, int>? Assertions { get; init; }

    /// <summary>
    /// What the seeds have tried, and whether any has achieved it; null: nothing.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public OrderedDictionary<string, ExpectationCount>? Expectations { get; init; }

    /// <summary>How often programs were started again after an exception, by its type; null: never.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public OrderedDictionary<string, long>? Restarts { get; init; }

    /// <summary>One count for each service that has a previous build; null: none has.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<DeploymentCount>? Deployments { get; init; }

    [JsonIgnore]
    public string? MissedDeployment => DeploymentCount.ProblemOf(Deployments);

    [JsonIgnore]
    public IReadOnlyList<string> NeverTrue =>
        [.. (Assertions ?? []).Where(each => each.Value == 0).Select(each => each.Key)];

    /// <summary>
    /// The expectations that no seed has met. Those of requests come first, because they cause the others.
    /// </summary>
    [JsonIgnore]
    public IReadOnlyList<(string Name, string Text)> Missed =>
    [
        .. from each in Expectations ?? []
           where each.Value is { IsMissed: true, IsAdvice: false }
           orderby each.Key.StartsWith("a call ", StringComparison.Ordinal)
           select (each.Key, $"{each.Key}: this was never true in {each.Value.Seeds} seeds; {each.Value.Problem}"),
    ];

    /// <summary>The first and the last seed of the whole sweep.</summary>
    public required SeedRange Range { get; init; }

    public required Shard Shard { get; init; }

    /// <summary>The seeds that did not pass, in order.</summary>
    public required IReadOnlyList<Finding> Findings { get; init; }

    public static string HashOf(UInt128 digest) => digest.ToString("x32", CultureInfo.InvariantCulture);

    /// <summary>Adds up the counts of each name, and sorts the names.</summary>
    /// <returns>Null if there are no counts.</returns>
    public static OrderedDictionary<string, long>? Sum(IEnumerable<KeyValuePair<string, long>> counts)
    {
        var sums = counts.AggregateBy(count => count.Key, 0L, (sum, count) => sum + count.Value);
        OrderedDictionary<string, long> sorted = new(sums.OrderBy(sum => sum.Key, StringComparer.Ordinal));
        return sorted.Count == 0 ? null : sorted;
    }

    /// <summary>Finds the results in the output of several sweeps. Other lines are ignored.</summary>
    /// <exception cref="JsonException">A line begins like a result, but is not one.</exception>
    public static IEnumerable<SweepResult> In(IEnumerable<string> lines) => lines
        .Where(line => line.StartsWith("{\"verdict\"", StringComparison.Ordinal))
        .Select(line => JsonSerializer.Deserialize<SweepResult>(line, _json)!);

    /// <summary>Adds up the shards of one sweep. A missing shard counts as seeds that did not run.</summary>
    /// <exception cref="InvalidDataException">The results are not different shards of one sweep.</exception>
    public static SweepResult Merge(IReadOnlyList<SweepResult> shards)
    {
        if (shards.Count == 0)
            throw new InvalidDataException("there is no result of 'sweep --json'");
        var first = shards[0];
        if (shards.FirstOrDefault(shard => shard.Range != first.Range || shard.Shard.Count != first.Shard.Count)
            is { } other)
            throw new InvalidDataException(
                $"shard {first.Shard} of seeds {first.Range} and shard {other.Shard} of seeds {other.Range} belong to "
                + "different sweeps");
        if (shards.GroupBy(shard => shard.Shard).FirstOrDefault(group => group.Count() > 1) is { } repeated)
            throw new InvalidDataException($"shard {repeated.Key} occurs {repeated.Count()} times");
        var missing = Enumerable.Range(0, first.Shard.Count).Select(index => first.Shard with { Index = index })
            .Except(shards.Select(shard => shard.Shard));
        OrderedDictionary<string, int> assertions = new(shards.SelectMany(shard => shard.Assertions ?? [])
            .AggregateBy(pair => pair.Key, 0, (sum, pair) => sum + pair.Value));
        SortedDictionary<string, ExpectationCount> expectations = new(StringComparer.Ordinal);
        foreach (var (name, count) in shards.SelectMany(shard => shard.Expectations ?? []))
            count.AddTo(expectations, name);
        return new SweepResult
        {
            Seeds = shards.Sum(shard => shard.Seeds),
            Failed = shards.Sum(shard => shard.Failed),
            Undecided = shards.Sum(shard => shard.Undecided),
            Unrun = shards.Select(shard => shard.Unrun).Concat(missing.Select(shard => shard.SeedsIn(first.Range)))
                .Aggregate(0UL, (sum, unrun) => sum + unrun),
            MissingShards = [.. missing.Select(shard => $"{shard}")],
            IsInterrupted = shards.Any(shard => shard.IsInterrupted),
            Operations = shards.Sum(shard => shard.Operations),
            UnknownOperations = shards.Sum(shard => shard.UnknownOperations),
            Elections = shards.Sum(shard => shard.Elections),
            LongestWait = shards.Max(shard => shard.LongestWait),
            TimedCalls = shards.Sum(shard => shard.TimedCalls),
            Events = shards.Sum(shard => shard.Events),
            // Ticks have 7 digits. With fewer, the shards would not add up.
            SimSeconds = Math.Round(shards.Sum(shard => shard.SimSeconds), 7),
            CpuSeconds = Math.Round(shards.Sum(shard => shard.CpuSeconds), 3),
            WallSeconds = shards.Max(shard => shard.WallSeconds),
            Hash = HashOf(shards.Aggregate(UInt128.Zero, (sum, shard) => unchecked(
                sum + UInt128.Parse(shard.Hash, NumberStyles.HexNumber, CultureInfo.InvariantCulture)))),
            Situations = new(shards.SelectMany(shard => shard.Situations).GroupBy(pair => pair.Key)
                .Select(group => KeyValuePair.Create(group.Key, group.Sum(pair => pair.Value)))),
            Faults = new(shards.SelectMany(shard => shard.Faults).GroupBy(pair => pair.Key)
                .Select(group => KeyValuePair.Create(group.Key, group.Sum(pair => pair.Value)))),
            Assertions = assertions.Count == 0 ? null : assertions,
            Expectations = expectations.Count == 0 ? null : new(expectations),
            Restarts = Sum(shards.SelectMany(shard => shard.Restarts ?? [])),
            Deployments = DeploymentCount.Sum(shards.SelectMany(shard => shard.Deployments ?? [])),
            Range = first.Range,
            Shard = Shard.Whole,
            Findings = [.. shards.SelectMany(shard => shard.Findings).OrderBy(finding => finding.Seed)],
        };
    }

    public string ToJson() => JsonSerializer.Serialize(this, _json);

    /// <summary>A seed that did not pass.</summary>
    internal sealed record Finding(ulong Seed, SeedVerdict Verdict, string? Violation)
    {
        /// <inheritdoc cref="SeedResult.Stack"/>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public string? Stack { get; init; }

        /// <summary>The number of the event that did not end; null: all did.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public long? StuckEvent { get; init; }
    }
}
