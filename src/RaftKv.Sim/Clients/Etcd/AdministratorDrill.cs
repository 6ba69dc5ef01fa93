using Google.Protobuf;
using RaftKv.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.World;
using AlarmAction = RaftKv.Etcd.Protocol.AlarmRequest.Types.AlarmAction;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// Changes members, alarms and users as root. Under faults, a refusal of such a call may be right. In a calm cluster,
/// each must succeed, and the audit log must say who has changed what. Authentication must be on.
/// </summary>
internal sealed class AdministratorDrill(EtcdClient client, SimCluster cluster)
{
    private const string Property = "an administrator's call succeeds and is logged";

    private readonly List<LoggedLine> _lines = [];

    public async Task RunAsync()
    {
        var log = client.Notes.World.Log;
        if (log is null)
            return;
        await client.UntilAsync(cluster.IsSettled);
        log.Logged += _lines.Add;
        await RequireAsync(new AuthRoleAddRequest { Name = "passing" }, "RoleAdd", "passing");
        await RequireAsync(new AuthRoleDeleteRequest { Role = "passing" }, "RoleDelete", "passing");
        var disarming = new AlarmRequest { Action = AlarmAction.Deactivate, Alarm = AlarmType.Nospace };
        await RequireAsync(disarming, "Disarming");
        await ChangeMembersAsync();
        log.Logged -= _lines.Add;
    }

    /// <summary>The new member never runs, so it stays a learner.</summary>
    private async Task ChangeMembersAsync()
    {
        // A list of the members waits a second for its URLs.
        client.AttemptTimeout += TimeSpan.FromSeconds(2);
        var addition = new MemberAddRequest { PeerURLs = { "http://absent" }, IsLearner = true };
        if (await RequireAsync(addition, "Adding", "at absent") is not MemberAddResponse { Member.ID: var id })
            return;
        await RequireAsync(new MemberUpdateRequest { ID = id, PeerURLs = { "http://elsewhere" } }, "to elsewhere");
        await RequireAsync(new MemberRemoveRequest { ID = id }, "Removing");
    }

    /// <remarks>After an attempt with an unknown outcome, the next may fail. Then nothing is required.</remarks>
    private async Task<IMessage?> RequireAsync(IMessage request, params string[] words)
    {
        _lines.Clear();
        var callsBefore = client.Notes.Calls.Count;
        var call = await client.InsistAsync(request);
        if (client.Notes.Calls.Count > callsBefore + 1)
            return call.Response;
        if (call.Error is { } error)
            throw new InvariantViolationException(Property, $"{call} fails with \"{error.Text}\"");
        string[] expected = [$"as {Accounts.Root}", .. words, "Ok"];
        if (!_lines.Exists(line => expected.All(line.Says)))
            throw new InvariantViolationException(Property, $"{call} logs only: {string.Join("; ", _lines)}");
        return call.Response;
    }
}
