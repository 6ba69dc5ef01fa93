namespace RaftKv.Linearizability;

/// <summary>The result of a check.</summary>
public enum Verdict
{
    /// <summary>Undecided, because the budget ran out.</summary>
    Unknown,

    /// <summary>Some order of the operations explains every answer.</summary>
    Linearizable,

    /// <summary>No order of the operations explains every answer.</summary>
    Illegal,
}

/// <summary>The words for verdicts.</summary>
internal static class VerdictNames
{
    /// <summary>The name of a verdict in output, on pages and in tables of expected verdicts.</summary>
    public static string Name(this Verdict verdict) => verdict switch
    {
        Verdict.Linearizable => "linearizable",
        Verdict.Illegal => "illegal",
        _ => "undecided",
    };
}
