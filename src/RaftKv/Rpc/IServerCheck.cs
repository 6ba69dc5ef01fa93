using RaftKv.Wire;

namespace RaftKv.Rpc;

/// <summary>A question that a server must answer after its welcome, before the connection carries any call.</summary>
internal interface IServerCheck
{
    /// <summary>The number of the question. Calls have higher ones, because numbers must ascend.</summary>
    const ulong Correlation = 1;

    /// <summary>The frame of the question.</summary>
    ReadOnlySpan<byte> Question { get; }

    /// <summary>Whether a server of this cluster must be asked.</summary>
    bool IsNeededFor(ulong founding, ulong incarnation);

    /// <summary>Why the server must get no calls; <see langword="null"/> if it may.</summary>
    string? WhyUnfit(in Frame answer, ulong founding, ulong incarnation);
}
