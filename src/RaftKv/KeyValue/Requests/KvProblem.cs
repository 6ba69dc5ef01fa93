using System.Diagnostics.CodeAnalysis;

namespace RaftKv.KeyValue;

/// <summary>
/// Why a request is rejected before it runs. A problem on which a caller acts has a <see cref="KvRefusal"/>. A
/// malformed request has only a text.
/// </summary>
internal sealed record KvProblem(string Text, KvRefusal? Refusal = null)
{
    [return: NotNullIfNotNull(nameof(text))]
    public static implicit operator KvProblem?(string? text) => text is null ? null : new KvProblem(text);

    [return: NotNullIfNotNull(nameof(refusal))]
    public static implicit operator KvProblem?(KvRefusal? refusal) =>
        refusal is null ? null : new KvProblem($"{refusal}", refusal);

    /// <summary>The refusal of a size or number above its limit; <see langword="null"/> within the limit.</summary>
    public static KvProblem? IfAbove(long limit, long actual, KvReason reason) =>
        actual > limit ? new KvRefusal(reason, (ulong)actual, (ulong)limit) : null;

    public KvResult ToResult() =>
        Refusal is null ? KvResult.Rejected(Text) : new KvResult(KvStatus.Rejected) { Refusal = Refusal };

    public override string ToString() => Text;
}
