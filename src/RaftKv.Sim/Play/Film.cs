using System.Text.Json.Serialization;

namespace RaftKv.Sim.Play;

/// <summary>
/// Everything that the page shows of a run, in the order of time. The page moves through it by itself, so going back
/// needs no simulation.
/// </summary>
internal sealed class Film
{
    /// <summary>The states of each server, by its name.</summary>
    public OrderedDictionary<string, List<ServerFrame>> Servers { get; } = [];

    /// <summary>The restarts of each server's election timer.</summary>
    public OrderedDictionary<string, List<ElectionTimer>> Timers { get; } = [];

    /// <summary>The states of each client, from its start on.</summary>
    public OrderedDictionary<string, List<ClientFrame>> Clients { get; } = [];

    /// <summary>The entries of all logs, by <see cref="EntryText.IdOf"/>.</summary>
    public OrderedDictionary<string, EntryText> Entries { get; } = [];

    public List<Flight> Messages { get; } = [];

    public List<CutLinks> Links { get; } = [];

    public List<Sentence> Sentences { get; } = [];

    /// <summary>The result of the whole run.</summary>
    [JsonIgnore]
    public SeedResult Result { get; set; } = null!;

    /// <summary>The state of a server at a moment; null if it does not exist then.</summary>
    public ServerFrame? FrameOf(string server, TimeSpan now) =>
        Servers.GetValueOrDefault(server)?.FindLast(frame => frame.At <= now);

    public EntryText EntryOf(ServerFrame log, long index) => Entries[EntryText.IdOf(index, log.TermAt(index)!.Value)];
}

/// <summary>Whether the process of a server runs.</summary>
internal enum ServerCondition
{
    Starting,
    Running,
    Paused,
    Crashed,
    WithoutPower,
}

/// <summary>The state of a server from a moment on.</summary>
internal sealed record ServerFrame(TimeSpan At, ServerCondition Condition)
{
    /// <summary>The name of its role; empty while it has none.</summary>
    public string Role { get; init; } = "";

    /// <summary>The name of its role in its own configuration; empty if it is no member.</summary>
    public string Membership { get; init; } = "";

    public long Term { get; init; }
    public string? VotedFor { get; init; }
    public string? Leader { get; init; }

    /// <summary>The votes that a candidate has received, with its own.</summary>
    public int Votes { get; init; }

    /// <summary>A leader's view of its followers.</summary>
    public IReadOnlyList<FollowerView> Followers { get; init; } = [];

    /// <summary>The index of the first of <see cref="Terms"/>.</summary>
    public long First { get; init; } = 1;

    /// <summary>The terms of the last entries of its log.</summary>
    public IReadOnlyList<long> Terms { get; init; } = [];

    public long Last => First + Terms.Count - 1;
    public long Durable { get; init; }
    public long Commit { get; init; }
    public long Applied { get; init; }

    /// <summary>The last index that its snapshot covers.</summary>
    public long Snapshot { get; init; }

    /// <summary>Its first keys with their values, such as <c>x = 1</c>.</summary>
    public IReadOnlyList<string> Keys { get; init; } = [];

    /// <summary>The term of an entry; null if the frame does not have it.</summary>
    public long? TermAt(long index) => index >= First && index <= Last ? Terms[(int)(index - First)] : null;
}

/// <summary>A leader's nextIndex and matchIndex for another server.</summary>
internal readonly record struct FollowerView(string Name, long Next, long Match);

/// <summary>The last call of a client from a moment on. It has no outcome while the client waits.</summary>
internal sealed record ClientFrame(TimeSpan At, string? Call = null, string? Outcome = null);

/// <summary>An election timer that begins at one time and ends at another.</summary>
internal sealed record ElectionTimer(TimeSpan At, TimeSpan Ends);

/// <summary>The links that are down from a moment on, each as "sender receiver".</summary>
internal sealed record CutLinks(TimeSpan At, IReadOnlyList<string> Down);

/// <summary>A message between two hosts.</summary>
/// <param name="At">When it was sent.</param>
/// <param name="Due">When it arrives, or would have arrived.</param>
/// <param name="From">The sender.</param>
/// <param name="To">The receiver.</param>
/// <param name="Content">What it says.</param>
/// <param name="IsLost">Whether the receiver never gets it.</param>
internal sealed record Flight(TimeSpan At, TimeSpan Due, string From, string To, MessageText Content, bool IsLost)
{
    /// <summary>Whether it is lost as it leaves, so that the user cannot drop it.</summary>
    public bool IsLostAtOnce { get; init; }
}

/// <summary>What a sentence is about. The page gives each topic a colour.</summary>
internal enum Topic
{
    Vote,
    Append,
    Snapshot,
    Client,
    Fault,

    /// <summary>Only about entries that the page folds away.</summary>
    Internal,
}

/// <summary>Says what happens at a moment, and why.</summary>
internal sealed record Sentence(TimeSpan At, Topic Topic, string Text);
