using System.Text.Json.Serialization;

namespace RaftKv.Sim.Programs;

/// <summary>The programs of a simulation, with their settings.</summary>
internal sealed record ProgramOptions
{
    /// <summary>The program that runs on each node, a compiled assembly.</summary>
    public required string Program { get; init; }

    /// <summary>The program that runs on the host "client"; null: none.</summary>
    public string? Client { get; init; }

    /// <summary>The method of <see cref="Client"/> that runs, with its type; null: its main method.</summary>
    public MethodName? ClientMethod { get; init; }

    public int Nodes { get; init; } = 3;

    /// <summary>
    /// The arguments of both programs: {i} is the number of the node (0 for the client), {n} that of all.
    /// </summary>
    public string Arguments { get; init; } = "";

    /// <summary>The arguments of the client; null: the same.</summary>
    public string? ClientArguments { get; init; }

    /// <summary>
    /// The arguments with which each node runs its program once before the first start; null: it does not.
    /// </summary>
    public string? SetupArguments { get; init; }

    public FaultKinds Faults { get; init; } = FaultKinds.All;

    /// <summary>The time for which faults occur.</summary>
    public TimeSpan Duration { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The hosts that faults may hit, separated by commas; null: all nodes, but not the client.</summary>
    public string? Targets { get; init; }

    /// <summary>
    /// A history of operations that the client has written to its disk when it ends, which must be linearizable; null:
    /// none.
    /// </summary>
    public string? History { get; init; }

    /// <summary>
    /// The longest time that an operation of <see cref="History"/> may take in a calm seed, in the history's own unit;
    /// null: no limit.
    /// </summary>
    public long? MaxLatency { get; init; }

    /// <summary>Whether a process must end when a flush has failed, as RaftKv promises.</summary>
    public bool MustEndAfterFailedFlush { get; init; }

    /// <summary>The properties that are checked in the client's process.</summary>
    public IReadOnlyList<ProgramProperty> Properties { get; init; } = [];

    /// <summary>The first program that does not exist; null: all do.</summary>
    [JsonIgnore]
    public string? Missing => new[] { Program, Client }.OfType<string>().FirstOrDefault(file => !File.Exists(file));

    /// <summary>The first problem of these options; null: there is none.</summary>
    [JsonIgnore]
    public string? Problem => Missing is { } missing ? $"There is no file {missing}."
        : Nodes is < 1 or > 100 ? $"The number of nodes must be from 1 to 100, but is {Nodes}."
        : Duration <= TimeSpan.Zero ? $"The duration must be positive, but is {Duration}."
        : History is not null && Client is null ? "--history needs a --client that writes it."
        : MaxLatency is not null && History is null ? "--max-latency needs a --history with the operations."
        : Targets?.Split(',').FirstOrDefault(name => !HasHost(name)) is { } stranger
            ? $"--targets: there is no host '{stranger}'. The hosts are node1 to node{Nodes}"
                + (Client is null ? "." : " and client.")
        : null;

    /// <summary>Returns the schedule of a seed.</summary>
    public Schedule ScheduleOf(ulong seed) => new ProgramScenario(this).ScheduleOf(seed);

    /// <summary>Returns the arguments of a node, or of the client (0).</summary>
    public string[] ArgumentsOf(int node) =>
        For(node, node == 0 && ClientArguments is not null ? ClientArguments : Arguments);

    /// <summary>Returns the arguments of a node for its setup.</summary>
    public string[] SetupOf(int node) => For(node, SetupArguments ?? "");

    private string[] For(int node, string arguments) =>
    [
        .. arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(argument => argument
            .Replace("{i}", $"{node}", StringComparison.Ordinal).Replace("{n}", $"{Nodes}", StringComparison.Ordinal)),
    ];

    private bool HasHost(string name) => name == "client"
        ? Client is not null
        : Enumerable.Range(1, Nodes).Any(node => name == $"node{node}");

    /// <summary>The same with other paths to the programs.</summary>
    public ProgramOptions WithPaths(Func<string, string> convert) =>
        this with { Program = convert(Program), Client = Client is null ? null : convert(Client) };
}

/// <summary>A method without parameters.</summary>
internal sealed record MethodName(string Type, string Method);
