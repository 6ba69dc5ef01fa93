using Google.Protobuf;

namespace RaftKv.Torture.Loads;

/// <summary>The calls of a recipe whose data is in the store.</summary>
/// <param name="Request">Makes the request of a call. The calls of all clients are numbered from 0.</param>
internal sealed record Workload(Func<int, IMessage> Request)
{
    /// <summary>Creates a workload whose calls are all alike.</summary>
    public Workload(IMessage request)
        : this(_ => request)
    {
    }

    /// <summary>How often each call sends its request, in a stream.</summary>
    public int RequestsPerCall { get; init; } = 1;

    /// <summary>The least bytes that a call receives. It proves that the answers are large.</summary>
    public long AnswerBytes { get; init; }

    /// <summary>Whether the calls wait for events or for a lock until their client leaves.</summary>
    public bool StaysOpen { get; init; }

    /// <summary>Whether an answer is so long that a slow client holds its memory for about a minute.</summary>
    public bool IsLongList { get; init; }

    /// <summary>A part of the error that is a right answer, such as that to a second deletion.</summary>
    public string? Error { get; init; }

    /// <summary>Makes the changes that the calls wait for, once they are open.</summary>
    public Func<Task>? TriggerAsync { get; init; }

    /// <summary>Whether the end of a call shows that the method has run.</summary>
    public bool IsExpected(string end) =>
        end == Answers.Ok || (Error is not null && end.Contains(Error, StringComparison.Ordinal));
}
