namespace RaftKv.Linearizability;

/// <summary>
/// An operation of a history. It takes effect at one moment between <see cref="Call"/> and <see cref="Return"/>, both
/// included: an operation that returns at 20 is concurrent with one that is called at 20. An operation of unknown
/// outcome takes effect at one moment after its call, however late, or never.
/// </summary>
public readonly record struct Operation<TInput, TOutput>
{
    /// <summary>Creates a completed operation.</summary>
    /// <param name="client">The client that called.</param>
    /// <param name="input">The request.</param>
    /// <param name="output">The answer.</param>
    /// <param name="call">The time of the call, in any unit.</param>
    /// <param name="return">The time of the answer, not before <paramref name="call"/>, and below the maximum.</param>
    public Operation(int client, TInput input, TOutput output, long call, long @return)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(@return, call);
        ArgumentOutOfRangeException.ThrowIfEqual(@return, long.MaxValue);
        (Client, Input, Outcome, Call, Return) = (client, input, new Outcome<TOutput>(output), call, @return);
    }

    /// <summary>Creates an operation of unknown outcome.</summary>
    public Operation(int client, TInput input, long call) =>
        (Client, Input, Call, Return) = (client, input, call, long.MaxValue);

    /// <summary>The client that called.</summary>
    public int Client { get; }

    /// <summary>The request.</summary>
    public TInput Input { get; }

    /// <summary>The answer, if the client learnt it.</summary>
    public Outcome<TOutput> Outcome { get; private init; }

    /// <summary>The time of the call.</summary>
    public long Call { get; }

    /// <summary>The time of the answer; <see cref="long.MaxValue"/> if the outcome is unknown.</summary>
    public long Return { get; }

    /// <summary>The operation in one line, for messages.</summary>
    public override string ToString() => Outcome.IsKnown
        ? $"client {Client} from {Call} to {Return}: {Input} -> {Outcome.Value}"
        : $"client {Client} from {Call}: {Input}";

    /// <summary>The same operation, but it may as well give another answer, or never take effect.</summary>
    internal Operation<TInput, TOutput> WithoutAnswer => this with { Outcome = default };
}
