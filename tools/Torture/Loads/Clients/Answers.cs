namespace RaftKv.Torture.Loads;

/// <summary>What a client has received on all its connections.</summary>
internal sealed class Answers
{
    /// <summary>The end of a call that has succeeded.</summary>
    public const string Ok = "ok";

    /// <summary>The end of a call without a status: the member has closed its connection or its stream.</summary>
    public const string Cut = "cut off";

    private readonly SortedDictionary<string, int> _ends = new(StringComparer.Ordinal);

    /// <summary>The bytes of the responses.</summary>
    public long Bytes { get; set; }

    /// <summary>The number of calls that have ended.</summary>
    public int Ended { get; private set; }

    /// <summary>The different ends of the calls.</summary>
    public IEnumerable<string> Ends => _ends.Keys;

    public void End(string end, int calls = 1)
    {
        if (calls == 0)
            return;
        _ends[end] = _ends.GetValueOrDefault(end) + calls;
        Ended += calls;
    }

    public override string ToString() =>
        string.Join(", ", _ends.Select(end => $"{end.Value} {end.Key}").Prepend($"{Bytes >> 10} KiB"));
}
