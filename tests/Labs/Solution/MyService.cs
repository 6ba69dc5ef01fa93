using System.Text.Json;

namespace Labs;

/// <summary>
/// A key-value store on Raft (§8). Every request goes through the log, even a Get: a leader that has been replaced
/// does not know it, and would read old values, but it cannot commit.
/// </summary>
public sealed class MyService(IServiceHost host) : KvService(host)
{
    // The requests that this server has submitted, by client. Only this server answers them, so they are no state.
    private readonly Dictionary<int, KvRequest> _waiting = [];
    private State _state = new([], []);

    public override void OnRequest(KvRequest request)
    {
        if (Host.Submit(request) is null)
            Host.Refuse(request);
        else
            _waiting[request.ClientId] = request;
    }

    public override void Apply(int index, object? command)
    {
        if (command is not KvRequest request)
            return;

        // A client that gets no answer sends its request again, so the log may have it several times.
        if (request.Sequence > _state.LastSequences.GetValueOrDefault(request.ClientId))
        {
            _state.LastSequences[request.ClientId] = request.Sequence;
            Execute(request);
        }

        // Compare requests, not indexes: another leader may have put another command at the index that Submit gave.
        if (_waiting.GetValueOrDefault(request.ClientId) == request)
        {
            _waiting.Remove(request.ClientId);
            Host.Answer(request, ValueOf(request.Key));
        }
    }

    public override string TakeSnapshot() => JsonSerializer.Serialize(_state);

    public override void Restore(string data) => _state = JsonSerializer.Deserialize<State>(data)!;

    private void Execute(KvRequest request)
    {
        if (request.Operation == KvOperation.Put)
            _state.Values[request.Key] = request.Value;
        else if (request.Operation == KvOperation.Append)
            _state.Values[request.Key] = ValueOf(request.Key) + request.Value;
    }

    private string ValueOf(string key) => _state.Values.GetValueOrDefault(key, "");

    /// <summary>What all servers agree on. A snapshot without the sequences would let a retry apply twice.</summary>
    /// <param name="Values">The value of each key.</param>
    /// <param name="LastSequences">By client: the number of its last request that has taken effect.</param>
    private sealed record State(Dictionary<string, string> Values, Dictionary<int, int> LastSequences);
}
