using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.Cluster;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>The calls of the services Cluster and Maintenance.</summary>
internal sealed class MemberOperations(Operation operation, SimCluster cluster)
{
    private IEnumerable<Exchange> Additions => operation.Notes.Calls.Where(call => call.Request is MemberAddRequest);

    /// <summary>Whether every list of the members stays true, so that a wrong change must be refused.</summary>
    private bool AreMembersFixed => !operation.Notes.Settings.ChangesMembers
        && operation.Notes.Configuration.HasFixedMembers();

    public Task RunAsync() => operation.Choose(16) switch
    {
        < 3 => operation.CallAsync(new StatusRequest()),
        < 5 => CompareHashesAsync(),
        < 9 => operation.CallAsync(operation.Pick<IMessage>(
            new HashRequest(), new AlarmRequest(), new DefragmentRequest(), new SnapshotRequest(),
            new MemberRemoveRequest { ID = 2 }, new MoveLeaderRequest { TargetID = 2 },
            new MemberUpdateRequest { ID = 2, PeerURLs = { "nonsense" } },
            new MemberAddRequest { PeerURLs = { "unix://n1" } })),
        9 when operation.OneIn(3) => RestartAsync(),
        _ => ChangeAsync(),
    };

    private Task RestartAsync()
    {
        operation.Notes.Members.Restart(operation.Choose(cluster.Hosts.Count));
        return operation.PauseAsync(1);
    }

    private async Task CompareHashesAsync()
    {
        var first = await operation.CallAsync(
            new HashKVRequest { Revision = operation.Pick(0, operation.Revision(), operation.OldestRevision()) });
        if (first is { Request: HashKVRequest { Revision: var asked }, Response: HashKVResponse hash })
            await operation.CallAsync(new HashKVRequest { Revision = asked > 0 ? asked : hash.Header.Revision });
    }

    private async Task ChangeAsync()
    {
        var list = await operation.CallAsync(new MemberListRequest { Linearizable = operation.OneIn(2) });
        if (list.Response is not MemberListResponse { Members: { Count: > 0 } members })
            return;
        var member = members[operation.Choose(members.Count)];
        var learner = members.FirstOrDefault(each => each.IsLearner) ?? member;
        var isNewcomer = member.PeerURLs[0] == $"http://{operation.Notes.Newcomer?.Address}";
        // An addition that arrives after its member's removal would add a server that never runs.
        IMessage? change = operation.Choose(operation.Notes.Settings.ChangesMembers ? 10 : 1) switch
        {
            0 when AreMembersFixed && operation.OneIn(2) => operation.Pick<IMessage>(
                new MemberPromoteRequest { ID = member.ID },
                new MemberUpdateRequest { ID = member.ID, PeerURLs = { members[0].PeerURLs } },
                new MemberUpdateRequest { ID = member.ID, PeerURLs = { operation.Pick(MemberChecks.InvalidUrls) } }),
            0 => new MoveLeaderRequest { TargetID = member.ID },
            < 4 when !Additions.Any(call => call.Response is not null) => Addition(),
            < 6 => new MemberPromoteRequest { ID = learner.ID },
            6 => new MemberUpdateRequest { ID = member.ID, PeerURLs = { member.PeerURLs } },
            _ when members.Count > 2 && !(isNewcomer && Additions.Any(call => call.IsUnknown)) =>
                new MemberRemoveRequest { ID = member.ID },
            _ => null,
        };
        if (change is not null && !operation.Notes.HaveFaultsEnded)
            await operation.CallAsync(change, Login.Root);
    }

    private MemberAddRequest Addition() => new()
    {
        PeerURLs = { $"http://{(operation.Notes.Newcomer ??= cluster.AddServer())?.Address}" },
        IsLearner = operation.OneIn(2),
    };
}
