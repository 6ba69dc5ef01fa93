using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>
/// Identifies the attempts of one request. Another user, or another request with the same number, has another key.
/// </summary>
internal readonly record struct RequestKey(
    ClientId Client, RequestId Number, KvOperation Operation, SessionCaller? Caller)
{
    public static RequestKey Of(KvCommand command) =>
        new(command.ClientId, command.RequestId, command.Operation, command.Parts.Caller);
}
