using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>The leader's addition to each entry of a class with a version.</summary>
/// <param name="Version">The version that all members support.</param>
/// <param name="Leader">The leader, whose hashes these are.</param>
/// <param name="FirstCall">The number of the call to which the first of the results belongs.</param>
/// <param name="Results">Hashes of the results that the leader has got since its last entry.</param>
internal sealed record ClassStamp(int Version, NodeId Leader, long FirstCall, IReadOnlyList<ulong> Results)
{
    /// <summary>The last time that a <see cref="DateTimeOffset"/> can have.</summary>
    public const long LatestTimeMs = 253_402_300_799_999;

    /// <summary>The time of a majority of the voters, in Unix milliseconds.</summary>
    public long TimeMs { get; init; }

    /// <summary>Random bits of the leader. They are not derived from the state, so a restore repeats none.</summary>
    public ulong Seed { get; init; }

    /// <summary>The entry after which the leader has hashed the <see cref="Fields"/>; 0: none.</summary>
    public long SurveyIndex { get; init; }

    /// <summary>
    /// With a survey, the hashes of the fields' bytes, and then those of their values if the leader has them. Otherwise
    /// the <see cref="Values"/>. Release 0.13.0 ignores all but the first.
    /// </summary>
    public IReadOnlyList<ulong> Fields { get; init; } = [];

    /// <summary>
    /// The hash of each result's value if one has a <see cref="Spelling"/>, and then in any case the leader's
    /// <see cref="ClassResults.Digest"/>. Without a version, the only result is that digest. Then these are the first
    /// command since the last stamp, a hash of the values from there on, and whether one has a spelling.
    /// </summary>
    public IReadOnlyList<ulong> Values => SurveyIndex == 0 ? Fields : [];

    /// <summary>The hashes of one of the <see cref="Results"/>, for a class with a version.</summary>
    public ResultHash ResultAt(int position) =>
        new(Results[position], Values.Count > Results.Count ? Values[position] : Results[position]);

    public static ClassStamp WithoutHashes(int version, NodeId leader) => new(version, leader, FirstCall: 1, []);

    /// <summary>Converts Unix milliseconds for a message. A clock may be beyond the last date.</summary>
    public static DateTimeOffset TimeOf(long timeMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(timeMs, 0, LatestTimeMs));

    public static ClassStamp Read(ref SpanReader reader) => new(
        (int)reader.Number("version of the class", 1, int.MaxValue),
        new NodeId((int)reader.Number("leader", 1, int.MaxValue)), reader.Number("first call"), ReadHashes(ref reader))
    {
        SurveyIndex = reader.Number("index of the survey"),
        Fields = ReadHashes(ref reader),
        TimeMs = reader.Number("time of the class", 0, LatestTimeMs),
        Seed = reader.Fixed64("seed"),
    };

    public void Write(ref SpanWriter writer)
    {
        writer.Varint((ulong)Version);
        writer.Varint((ulong)Leader.Value);
        writer.Varint((ulong)FirstCall);
        WriteHashes(ref writer, Results);
        writer.Varint((ulong)SurveyIndex);
        WriteHashes(ref writer, Fields);
        writer.Varint((ulong)TimeMs);
        writer.Fixed64(Seed);
    }

    private static ulong[] ReadHashes(ref SpanReader reader)
    {
        var hashes = new ulong[reader.Count("number of hashes", sizeof(ulong))];
        for (var i = 0; i < hashes.Length; i++)
            hashes[i] = reader.Fixed64("hash");
        return hashes;
    }

    private static void WriteHashes(ref SpanWriter writer, IReadOnlyList<ulong> hashes)
    {
        writer.Varint((ulong)hashes.Count);
        foreach (var hash in hashes)
            writer.Fixed64(hash);
    }
}

/// <summary>The calls that a leader makes by itself, without a session. No method can have their names.</summary>
internal static class LeaderCalls
{
    /// <summary>Begins the <see cref="HostedVersion"/> in its value.</summary>
    public static KvRequest Upgrade { get; } = new(KvOperation.Call, "$upgrade");

    /// <summary>Lets every server measure and hash its state.</summary>
    public static KvRequest Survey { get; } = new(KvOperation.Call, "$survey");

    /// <summary>A call that only carries a stamp, for a time without calls of clients.</summary>
    public static KvRequest Confirm { get; } = new(KvOperation.Call, "$confirm");

    /// <summary>Runs the timers that are due. It counts as one command.</summary>
    public static KvRequest Timers { get; } = new(KvOperation.Call, "$timers");

    /// <summary>Drops <see cref="IdempotencyKeys"/> whose time is over. It counts as one command.</summary>
    public static KvRequest Expire { get; } = new(KvOperation.Call, "$expire");

    /// <summary>
    /// Says that the hashes in the log are those of an outvoted leader. The value is the
    /// <see cref="ClassDifference.Fingerprint"/> of the servers that are right; 0: none are.
    /// </summary>
    public static KvRequest Verdict { get; } = new(KvOperation.Call, "$verdict");

    /// <summary>Carries a <see cref="StatePiece"/>.</summary>
    public static KvRequest State { get; } = new(KvOperation.Call, "$state");

    public static bool IsUpgrade(KvRequest request) =>
        request.Operation == KvOperation.Call && request.Key == Upgrade.Key;

    /// <summary>Whether a request runs code of the class, or begins a version.</summary>
    public static bool MayChangeState(KvRequest request) =>
        request.Operation == KvOperation.Call && request.Key != Survey.Key && request.Key != Confirm.Key
        && request.Key != Verdict.Key && request.Key != State.Key;

    public static bool Include(KvRequest request) =>
        request.Operation == KvOperation.Call && request.Key.Span.StartsWith((byte)'$');
}
