using System.IO.Hashing;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// The commands that a class has run, and the hashes of those results that no entry has confirmed yet.
/// </summary>
/// <remarks>
/// The <see cref="Digest"/> includes the <see cref="Spelling"/> of results, because release 0.13.0 compares it. So a
/// stamp for results has the leader's digest, and a server with the same values goes on from that.
/// </remarks>
internal sealed class ClassResults
{
    /// <summary>The most hashes of results in one stamp, so that the longest call still fits into a message.</summary>
    private const int MaxHashesPerStamp = 64;

    /// <summary>The most results that wait for the leader's. Beyond it, the oldest are not compared.</summary>
    private const int MaxUnconfirmed = 1 << 16;

    private readonly Dictionary<long, Result> _unconfirmed = [];
    private long _commandsAtStart;
    private long _stampedCall;
    private int _spelled;

    // Whether the digest may have a spelling that the log lacks, of a snapshot or of a stamp without a digest.
    private bool _doubtsDigest;

    /// <summary>The number of commands that the class has run or refused.</summary>
    public long Commands { get; private set; }

    /// <summary>
    /// A hash of all commands and their results. A hash of the state would cost a snapshot each time.
    /// </summary>
    public ulong Digest { get; private set; }

    /// <summary>The first command whose result is not confirmed.</summary>
    public long FirstOpen => Commands + 1 - _unconfirmed.Count;

    public bool HasUnconfirmed => _unconfirmed.Count > 0;

    /// <summary>Whether a sound server may have another <see cref="Digest"/> now.</summary>
    public bool HasOwnSpelling => _spelled > 0 || _doubtsDigest;

    /// <summary>Whether the digest is from a snapshot, and no stamp has confirmed it yet.</summary>
    public bool HasDigestOfSnapshot { get; private set; }

    /// <summary>Begins with a snapshot, or with a trusted state.</summary>
    public void StartAt(long commands, ulong digest)
    {
        ForgetUnconfirmed();
        (Commands, _commandsAtStart, Digest, _doubtsDigest) = (commands, commands, digest, false);
        HasDigestOfSnapshot = commands > 0;
    }

    public void Add(KvRequest call, ResultHash hash)
    {
        var step = XxHash3.HashToUInt64(call.Value.Span, (long)hash.Bytes);
        Digest = HashMixer.Mix(Digest, step);
        _unconfirmed.Add(++Commands, new Result(call.Key, hash, step, Digest));
        _spelled += hash.HasSpelling ? 1 : 0;
        if (_unconfirmed.Count > MaxUnconfirmed)
            TakeFirst();
    }

    public void StampAgain() => _stampedCall = 0;

    public void ForgetUnconfirmed()
    {
        _doubtsDigest |= _spelled > 0;
        _unconfirmed.Clear();
        _spelled = 0;
    }

    /// <summary>Creates a stamp with the results that no earlier one has.</summary>
    /// <param name="version">The version in force.</param>
    /// <param name="leader">This server.</param>
    /// <param name="hasSurvey">Whether a survey takes the place of the <see cref="ClassStamp.Values"/>.</param>
    public ClassStamp Stamp(int version, NodeId leader, bool hasSurvey)
    {
        var first = Math.Max(FirstOpen, _stampedCall + 1);
        // The digest takes the place of one hash.
        var results = Range(first, version == 0 ? Commands : Math.Min(Commands, first + MaxHashesPerStamp - 2));
        var spelled = results.FindIndex(result => result.Hash.HasSpelling);
        if (version > 0 && spelled >= 0)
            results = results[..Math.Min(results.Count, hasSurvey ? spelled : (MaxHashesPerStamp / 2) - 1)];
        _stampedCall = first + results.Count - 1;
        if (version == 0 && results is [.., var last])
        {
            return new ClassStamp(version, leader, _stampedCall, [last.Digest])
            {
                Fields = [(ulong)first, HashOfValues(results), spelled >= 0 ? 1UL : 0],
            };
        }

        // A result may have a spelling only on a follower, so the digest goes with plain results, too.
        var values = spelled < 0 ? [] : results.Select(one => one.Hash.Value);
        return new ClassStamp(version, leader, first, [.. results.Select(result => result.Hash.Bytes)])
        {
            Fields = hasSurvey || results.Count == 0 ? [] : [.. values, results[^1].Digest],
        };
    }

    /// <summary>Compares the results in an applied entry.</summary>
    /// <param name="stamp">The entry's stamp.</param>
    /// <param name="isSound">Whether this server has had no difference so far.</param>
    public ClassDifference? Confirm(ClassStamp stamp, bool isSound)
    {
        if (stamp.Results.Count == 0)
            return null;
        var difference = stamp.Version == 0 ? CompareDigest(stamp) : CompareEach(stamp);
        var last = stamp.FirstCall + stamp.Results.Count - 1;
        var isNews = last >= FirstOpen || last == _commandsAtStart;
        var spelled = _spelled;
        while (HasUnconfirmed && FirstOpen <= last)
            TakeFirst();
        _doubtsDigest |= _spelled < spelled && stamp.Version > 0;
        if (difference is not null || !isSound || stamp.Values.Count == 0)
            return difference;
        if (last < _commandsAtStart)
            _doubtsDigest |= stamp.Version > 0 || stamp.Values[^1] != 0;
        else if (isNews && last == FirstOpen - 1)
            ContinueFrom(stamp.Version == 0 ? stamp.Results[0] : stamp.Values[^1]);
        return null;
    }

    private static ulong HashOfValues(List<Result> results) =>
        results.Aggregate(0UL, (hash, result) => HashMixer.Mix(hash, result.Hash.Value));

    private ClassDifference? CompareEach(ClassStamp stamp)
    {
        for (var position = 0; position < stamp.Results.Count; position++)
        {
            var call = stamp.FirstCall + position;
            if (_unconfirmed.TryGetValue(call, out var own) && !own.Hash.Matches(stamp.ResultAt(position)))
            {
                var location = $"the result of command {call}, {own.Method.Quoted()}";
                return ClassDifference.Found(stamp.Leader, location, call, own.Hash.Bytes);
            }
        }

        return null;
    }

    private ClassDifference? CompareDigest(ClassStamp stamp)
    {
        var last = stamp.FirstCall;
        if (!_unconfirmed.TryGetValue(last, out var own) || own.Digest == stamp.Results[0])
            return null;
        if (stamp.Values is [var from, var values, var hasSpelling])
        {
            var results = Range(Math.Max((long)from, FirstOpen), last);
            var isExplained = hasSpelling != 0 || _doubtsDigest || HasDigestOfSnapshot
                || results.Exists(one => one.Hash.HasSpelling);
            // A snapshot among those commands leaves too few of their values for a comparison.
            if (isExplained && ((long)from < FirstOpen || HashOfValues(results) == values))
                return null;
        }

        return ClassDifference.Found(stamp.Leader, $"a result up to command {last}", FirstOpen, own.Digest);
    }

    /// <summary>Takes the leader's digest of the confirmed commands, and adds the later ones.</summary>
    private void ContinueFrom(ulong digest)
    {
        _doubtsDigest = HasDigestOfSnapshot = false;
        for (var call = FirstOpen; call <= Commands; call++)
        {
            var result = _unconfirmed[call];
            digest = HashMixer.Mix(digest, result.Step);
            if (digest == result.Digest)
                return;
            _unconfirmed[call] = result with { Digest = digest };
        }

        Digest = digest;
    }

    private List<Result> Range(long first, long last)
    {
        List<Result> results = [];
        for (var call = first; call <= last; call++)
            results.Add(_unconfirmed[call]);
        return results;
    }

    private void TakeFirst()
    {
        _unconfirmed.Remove(FirstOpen, out var result);
        _spelled -= result.Hash.HasSpelling ? 1 : 0;
    }

    private readonly record struct Result(KvKey Method, ResultHash Hash, ulong Step, ulong Digest);
}
