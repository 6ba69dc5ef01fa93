using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>A few numbers that tell the states of two replicas apart and say which part differs.</summary>
/// <param name="Hash">A hash of the whole state.</param>
internal readonly record struct ReplicaState(ulong Hash)
{
    private ulong Entries { get; init; }
    private long Revision { get; init; }
    private int Sessions { get; init; }
    private long TimeMs { get; init; }
    private long Commands { get; init; }

    /// <summary>Whether the hash has a <see cref="Spelling"/>, in which sound servers of a class may differ.</summary>
    private bool HasSpelling { get; init; }

    /// <summary>The state of a key-value store.</summary>
    public static ReplicaState Of(KvStateMachine machine) => new(machine.StateHash)
    {
        Entries = machine.EntriesHash,
        Revision = machine.Revision,
        Sessions = machine.SessionCount,
        TimeMs = machine.TimeMs,
        Commands = machine.State.Class.Commands,
        HasSpelling = machine.HasSpelling || machine.State.Class.Comparison.Results.HasDigestOfSnapshot,
    };

    /// <summary>The state of a machine that tells its hash only.</summary>
    public static implicit operator ReplicaState(ulong hash) => new(hash);

    public bool Equals(ReplicaState other) => (Hash == other.Hash || HasSpelling || other.HasSpelling)
        && (Entries, Revision, Sessions, TimeMs, Commands)
            == (other.Entries, other.Revision, other.Sessions, other.TimeMs, other.Commands);

    public override int GetHashCode() => (int)Revision;

    /// <summary>Names the parts that differ, with the numbers of this state first.</summary>
    public string DifferenceFrom(in ReplicaState other)
    {
        var parts = new List<string>();
        if (Entries != other.Entries)
            parts.Add("keys and values");
        if (Revision != other.Revision)
            parts.Add($"revision ({Revision}, {other.Revision})");
        if (Sessions != other.Sessions)
            parts.Add($"number of client sessions ({Sessions}, {other.Sessions})");
        if (TimeMs != other.TimeMs)
            parts.Add($"cluster time ({TimeMs} ms, {other.TimeMs} ms)");
        return parts.Count > 0 ? string.Join(", ", parts)
            : Entries != 0 || Sessions != 0 ? "content of client sessions" : "state hash";
    }
}
