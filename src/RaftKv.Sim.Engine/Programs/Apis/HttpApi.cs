namespace RaftKv.Sim.Programs;

/// <summary>An outside HTTP API, which a handler in the client's process plays.</summary>
/// <param name="Host">The host name, such as api.example.com. It leads to the client's host.</param>
/// <param name="Handler">A method of the client's assembly that answers an <see cref="HttpRequestMessage"/>.</param>
internal sealed record HttpApi(string Host, MethodName Handler)
{
    public bool HasHost(string name) => Host.Equals(name, StringComparison.OrdinalIgnoreCase);
}
