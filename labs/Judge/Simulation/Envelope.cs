using Labs.Rules;

namespace Labs.Simulation;

/// <summary>A request between servers, or the reply to it.</summary>
/// <param name="Life">The life of the server that sent the request. Only that life gets the reply.</param>
/// <param name="Request">The request.</param>
/// <param name="Reply">The reply; null while the request is on its way.</param>
internal sealed record Envelope(int Life, Request Request, Reply? Reply = null)
{
    public bool IsHeartbeat =>
        Request is AppendEntries { Entries.Count: 0 } && Reply is null or AppendEntriesReply { Success: true };

    public override string ToString() => Reply is null ? Words.Of(Request) : Words.Of(Request, Reply);
}

/// <summary>A service's answer to a client.</summary>
/// <param name="Request">The client's request.</param>
/// <param name="Value">The result; null: the service refuses the request.</param>
/// <param name="Server">The server that answers.</param>
/// <param name="At">When it answers.</param>
/// <param name="Committed">The number of entries that the cluster has committed by then.</param>
internal sealed record Answer(KvRequest Request, string? Value, int Server, TimeSpan At, int Committed)
{
    public override string ToString() => Value is null ? $"refused: {Request}"
        : Request.Operation == KvOperation.Get ? $"done: {Request} = \"{Value}\""
        : $"done: {Request}";
}
