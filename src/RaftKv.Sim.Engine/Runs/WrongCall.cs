namespace RaftKv.Sim;

/// <summary>One of the calls of a history that contradict each other.</summary>
/// <param name="Name">The word after "calls" in its line of the trace, such as <c>c1.7</c>.</param>
/// <param name="Client">The number of its client.</param>
/// <param name="Key">The key that it uses; null if the model has no keys.</param>
internal sealed record WrongCall(string Name, int Client, string? Key = null);
