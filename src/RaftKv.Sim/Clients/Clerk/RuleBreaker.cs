using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// A user who breaks the rules of the protocol. She repeats her numbers with other requests, and knows the sessions of
/// all clients: she asks for their results, takes their next numbers, and closes them. She must get nothing that she
/// may not read. The checks of the other clients notice any harm to them.
/// </summary>
internal sealed class RuleBreaker
{
    private static readonly KvRequest _write = KvRequest.Delete(ClerkUsers.RogueKey);
    private static readonly KvRequest _get = KvRequest.Get(ClerkUsers.RogueKey);

    // The range covers the key of the users.
    private static readonly KvRequest _scan = KvRequest.Scan(new KvScan { To = ClerkUsers.EndOfRoguesRange });

    /// <summary>She may make each of these. None changes the store or finds a value: her key never exists.</summary>
    private static readonly KvRequest[] _requests =
    [
        _write, KvRequest.CompareAndSwap(ClerkUsers.RogueKey, "never", ""),
        Transaction(_write, _scan), Transaction(_scan, _write), Transaction(_write, _get), Transaction(_get, _write),
    ];

    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly TimeSpan _timeout;
    private readonly KnownCluster _first;

    // The first request of each session after the log has recorded that sessions have owners.
    private readonly Dictionary<ClientId, RequestId> _firstRequests = [];
    private bool _isRecorded;
    private (Term Term, LogIndex LastIndex) _informed;
    private LogIndex _seen;
    private KvCommand? _ofOther;
    private ClientId _session;
    private ulong _number;

    public RuleBreaker(SimWorld world, SimCluster cluster, TimeSpan timeout)
    {
        _world = world;
        _cluster = cluster;
        _timeout = timeout;
        _first = cluster.Current;
        _first.Groups[0].CommandApplied += Overhear;
        world.AddNode(ClerkUsers.Rogue, Run).Start();
    }

    public bool IsStopping { get; set; }

    public bool HasEnded { get; private set; }

    private static KvRequest Transaction(params KvRequest[] parts) =>
        KvRequest.Transact(new KvTransaction([], parts, []));

    private static bool ShowsTooMuch(KvResult result) => result.Value is not null
        || result.Page?.Items.Any(item => item.Key.IsInternal || item.Key >= ClerkUsers.EndOfRoguesRange) == true
        || result.Results?.Any(ShowsTooMuch) == true;

    private void Overhear(LogIndex index, KvCommand command, KvResult result)
    {
        if (index <= _seen)
            return;
        _seen = index;
        _isRecorded |= command.Parts.Protocol > 0;
        if (!_isRecorded || result.Status != KvStatus.Ok || ClerkUsers.IsOfRogue(command.Request))
            return;
        _firstRequests.TryAdd(command.ClientId, command.RequestId);
        // A client also acknowledges the requests that it has given up, so that alone does not prove an owner.
        if (WasProposedWithRecord(index) && command.FirstUnacknowledged.Value > _firstRequests[command.ClientId].Value)
            _ofOther = command;
    }

    /// <summary>Whether the leader had applied the record when it appended an entry, and so named the caller.</summary>
    private bool WasProposedWithRecord(LogIndex index)
    {
        var leader = _cluster.ServersOf(_first.Groups[0]).Where(server => server.Versions.AreRecorded)
            .Select(server => server.Replica.Raft).Where(raft => raft.Role == Role.Leader).MaxBy(raft => raft.Term);
        if (leader is not null && leader.Term != _informed.Term)
            _informed = (leader.Term, leader.LastIndex);
        return leader is not null && index > _informed.LastIndex;
    }

    /// <summary>Returns no task, so that an exception fails the seed.</summary>
    private async void Run(NodePlatform platform)
    {
        while (!IsStopping && _cluster.Current == _first)
        {
            if (_cluster.Leader(_world.Choose) is { Server: { } server } leader)
            {
                var self = new RpcIdentity(SimCluster.ClusterId, NodeId.None) { Founding = server.Node.Founding };
                using var channel = new RpcChannel(platform, self, leader.Address, NodeId.None, new RpcOptions());
                await ReuseNumberAsync(channel);
                await UseOtherSessionAsync(channel);
            }

            await Task.Delay(_timeout, platform.Time);
        }

        HasEnded = true;
    }

    private async Task ReuseNumberAsync(RpcChannel channel)
    {
        if (_session == default)
            _session = (await SendAsync(channel, KvRequest.OpenSession, default, 1))?.Session?.Client ?? default;
        var first = SendAsync(channel, AnyRequest(), _session, ++_number);
        if (_world.Choose.Choose("waits for the first answer", 2) == 0)
            await first;
        await SendAsync(channel, AnyRequest(), _session, _number);
        if ((await first)?.Refusal?.Reason == KvReason.SessionGone)
            _session = default;
    }

    private async Task UseOtherSessionAsync(RpcChannel channel)
    {
        if (_ofOther is not { } other)
            return;
        var number = other.RequestId.Value + (ulong)_world.Choose.Choose("numbers ahead", 2);
        if (await SendAsync(channel, AnyRequest(), other.ClientId, number) is { Status: KvStatus.Ok })
            Fail($"{ClerkUsers.Rogue} uses the number {number} of another user's session {other.ClientId}");
        await SendAsync(channel, KvRequest.CloseSession, other.ClientId, number);
    }

    private KvRequest AnyRequest() => _requests[_world.Choose.Choose("request", _requests.Length)];

    private async Task<KvResult?> SendAsync(RpcChannel channel, KvRequest request, ClientId session, ulong number)
    {
        var command = new KvCommand(request, session, new RequestId(number), new RequestId(number));
        var answer = await channel.CallAsync(command, _timeout, CancellationToken.None);
        if (answer.Reply is { } reply && ShowsTooMuch(reply.Result))
            Fail($"{ClerkUsers.Rogue} gets a key or value that she may not read, for {request} in session {session}");
        return answer.Reply?.Result;
    }

    private void Fail(string details) => _world.Scheduler.Fail(
        _world.Scheduler.Current, new InvariantViolationException(EtcdProperties.Permissions, details));
}
