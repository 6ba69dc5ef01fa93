using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim;

/// <summary>Further draws for the calls of a <see cref="ClassTest{T}"/>.</summary>
public static class ClassDraws
{
    /// <summary>
    /// Draws a result that a client has got, such as a ticket or a token. It is usually a recent one. While there is
    /// none, the call is left out.
    /// </summary>
    /// <typeparam name="TResult">The type of the result. Null is never drawn.</typeparam>
    /// <param name="draw">The second parameter of the call's expression.</param>
    /// <param name="method">The name of the method that has returned it; null: any method.</param>
    public static TResult Earlier<TResult>(this IDecisions draw, string? method = null) => draw is CallDraws calls
        ? calls.Earlier<TResult>(method)
        : throw new ArgumentException("Only the calls of a ClassTest have earlier results.", nameof(draw));
}
