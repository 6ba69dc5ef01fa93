namespace RaftKv.Torture.Loads;

/// <summary>The size at which a recipe runs.</summary>
/// <param name="Divisor">1 for a load; the benchmark and the control also run smaller sizes.</param>
/// <param name="Calls">The calls of each client.</param>
/// <param name="Clients">The number of clients.</param>
internal sealed record LoadSize(int Divisor, int Calls, int Clients)
{
    public int AllCalls => Calls * Clients;

    /// <summary>Scales the figure that makes a recipe large.</summary>
    public int Of(int whole) => Math.Max(1, whole / Divisor);
}
