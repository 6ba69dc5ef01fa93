namespace Labs;

/// <summary>
/// One life of the key-value service on one server. It begins empty, and has no disk: after a crash, Raft restores its
/// snapshot and applies the later entries again. The host calls one method at a time.
/// </summary>
/// <param name="host">The way to this server's Raft, and to the clients.</param>
public abstract class KvService(IServiceHost host)
{
    /// <summary>The way to this server's Raft, and to the clients.</summary>
    protected IServiceHost Host { get; } = host;

    /// <summary>Handles a client's request. The answer can follow later, from <see cref="Apply"/>.</summary>
    public abstract void OnRequest(KvRequest request);

    /// <summary>Handles a committed entry. Every server gets the same commands in the same order.</summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="command">What a service has given to <see cref="IServiceHost.Submit"/>, or Raft's no-op.</param>
    public abstract void Apply(int index, object? command);

    /// <summary>Returns the state as text, for example as JSON. The host passes it on to Raft.</summary>
    public abstract string TakeSnapshot();

    /// <summary>Replaces the state with a result of <see cref="TakeSnapshot"/>, from any server.</summary>
    public abstract void Restore(string data);
}

/// <summary>Everything that a service can use.</summary>
public interface IServiceHost
{
    /// <summary>Calls <see cref="RaftServer.Submit"/> on this server. The command must never change.</summary>
    /// <returns>The index that the command gets if it is committed; null if this server is not the leader.</returns>
    int? Submit(object command);

    /// <summary>Tells the client that its request has taken effect. It ignores all but the first answer.</summary>
    /// <param name="request">The request.</param>
    /// <param name="value">For a Get, the value; "" if the key has none. The client ignores it otherwise.</param>
    void Answer(KvRequest request, string value = "");

    /// <summary>Tells the client to try another server. Without any answer, it does so after a time-out.</summary>
    void Refuse(KvRequest request);

    /// <summary>Adds a line to the trace and the picture of the run.</summary>
    void Print(string text);
}

/// <summary>A request. A client repeats it until it has an answer, and only then begins the next one.</summary>
/// <param name="ClientId">The client.</param>
/// <param name="Sequence">The number of the request: 1 for the client's first, then 2, and so on.</param>
/// <param name="Operation">What to do.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value to put or to append; "" for a Get.</param>
public sealed record KvRequest(int ClientId, int Sequence, KvOperation Operation, string Key, string Value)
{
    /// <summary>The request in words: <c>c1.7 Put x a</c>.</summary>
    public override string ToString() => $"c{ClientId}.{Sequence} {Operation} {Key} {Value}".TrimEnd();
}

/// <summary>What a client can ask for.</summary>
public enum KvOperation
{
    /// <summary>Reads the value of a key.</summary>
    Get,

    /// <summary>Replaces the value of a key.</summary>
    Put,

    /// <summary>Adds to the end of the value of a key. A key without a value counts as "".</summary>
    Append,
}
