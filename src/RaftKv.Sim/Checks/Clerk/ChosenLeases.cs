using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>
/// The ids that leaders have chosen for leases. Two requests must never get the same, even across a restore: the owner
/// of a lost lease could renew or revoke the new one.
/// </summary>
internal sealed class ChosenLeases
{
    public const string Property = "a new lease has a new id";

    /// <summary>The Clerks of a seed name only ids up to this one.</summary>
    private const long HighestNamed = 100;

    private readonly Dictionary<long, (ClientId, RequestId)> _requests = [];

    /// <summary>The request of a command without the id that the leader has chosen for it.</summary>
    public static KvRequest AsCalled(KvCommand command) =>
        HasChosenId(command) ? command.Request with { Lease = 0 } : command.Request;

    /// <summary>Records a write that runs.</summary>
    /// <returns>False if another request has got its id before.</returns>
    public bool TryAdd(KvCommand command)
    {
        var request = (command.ClientId, command.RequestId);
        return !HasChosenId(command) || _requests.TryAdd(command.Request.Lease, request)
            || _requests[command.Request.Lease] == request;
    }

    /// <summary>Adds the ids of the cluster before a restore or a recovery.</summary>
    public void AddAll(ChosenLeases earlier)
    {
        foreach (var (id, request) in earlier._requests)
            _requests.TryAdd(id, request);
    }

    private static bool HasChosenId(KvCommand command) =>
        command.Request is { Operation: KvOperation.GrantLease, Lease: > HighestNamed };
}
