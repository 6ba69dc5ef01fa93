using System.Text.RegularExpressions;
using RaftKv.KeyValue;
using RaftKv.Linearizability;

namespace RaftKv.Sim.Checks;

/// <summary>Describes operations, for the trace and for failure messages.</summary>
internal static partial class HistoryText
{
    private static readonly KvModel _model = new();

    /// <summary>An operation with its outcome, such as <c>read "1.2 " from k0</c>.</summary>
    public static string Of(KvRequest request, KvResult? result = null) => request.NeedsHistory
        ? $"{request}{(result is { } answer ? $", at revision {answer.Revision}" : "")}"
        : WithoutPadding(_model.Describe(
            HistoryNotation.Input(request),
            result is { } known ? new Outcome<KvOutput>(HistoryNotation.Output(request, known)) : default));

    /// <summary>How a server answers a read of this consistency.</summary>
    public static string Of(ReadConsistency consistency) => consistency switch
    {
        ReadConsistency.Log => "through the log",
        ReadConsistency.ReadIndex => "by ReadIndex",
        // Without a lease, the leader falls back to a heartbeat round.
        ReadConsistency.Lease => "by lease or ReadIndex",
        _ => "stale",
    };

    /// <summary>Long values consist of blanks for the most part. A value from <c>play</c> has 40 at most.</summary>
    public static string WithoutPadding(string text) => Blanks().Replace(text, " ");

    [GeneratedRegex(" {41,}")]
    private static partial Regex Blanks();
}
