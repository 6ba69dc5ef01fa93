using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using Xunit;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>
/// Sends the same generated calls about members, learners and status to a real etcd and to <c>raftkv etcd</c>, as
/// root and as a user without a role. The model has no members, so the two are compared with each other.
/// </summary>
public sealed class MemberComparisonTests
{
    private const int Calls = 200;

    // Nothing listens at these ports, so a learner never starts.
    private readonly int _port = LoopbackPorts.First(2);

    [EtcdFact]
    public async Task Etcd_and_RaftKv_answer_alike_about_members()
    {
        await using var servers = new RealServers();
        var ofEtcd = await RunAsync(await servers.StartEtcdAsync());
        var ofRaftKv = await RunAsync(await servers.StartRaftKvWithFlagsAsync());
        Assert.Equal(ofEtcd, ofRaftKv);
        string[] reached = ["in sync with leader", "not enough started", "already exists", "permission denied"];
        Assert.All(reached, text => Assert.Contains(ofEtcd, line => line.Contains(text, StringComparison.Ordinal)));
    }

    [EtcdFact]
    public async Task Status_and_members_need_a_login_as_in_etcd_3_6()
    {
        await using var servers = new RealServers();
        using var connection = new Connection(await servers.StartRaftKvWithFlagsAsync());
        await LogInAsync(connection);
        foreach (var request in (IMessage[])[new StatusRequest(), new MemberListRequest()])
            Assert.Equal(EtcdError.UserEmpty, (await connection.CallAsync(request, token: null)).Error);
    }

    /// <returns>The tokens of root and of the other user.</returns>
    private static async Task<string[]> LogInAsync(Connection connection)
    {
        string[] users = ["root", "narrow"];
        foreach (var user in users)
            await connection.CallAsync(new AuthUserAddRequest { Name = user, Password = "p" }, token: null);
        await connection.CallAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" }, token: null);
        await connection.CallAsync(new AuthEnableRequest(), token: null);
        List<string> tokens = [];
        foreach (var user in users)
        {
            var request = new AuthenticateRequest { Name = user, Password = "p" };
            var login = await connection.CallAsync(request, token: null);
            tokens.Add(((AuthenticateResponse)login.Response!).Token);
        }

        return [.. tokens];
    }

    private static string Describe(IMessage? response) => response switch
    {
        StatusResponse status => $"leads {status.Leader == status.Header.MemberId}, learner {status.IsLearner}, "
            + $"has a size {status.DbSize > 0}, errors {status.Errors}",
        HashKVResponse hash => $"compacted {hash.CompactRevision}",
        MemberAddResponse added => Describe([added.Member]) + Describe(added.Members),
        MemberRemoveResponse removed => Describe(removed.Members),
        MemberUpdateResponse updated => Describe(updated.Members),
        MemberListResponse list => Describe(list.Members),
        _ => $"{response}",
    };

    /// <summary>The ids, and the ports of the voter, differ between the servers.</summary>
    private static string Describe(IEnumerable<Member> members) => string.Join(
        "; ",
        from member in members
        orderby member.IsLearner
        select member.IsLearner ? $"learner '{member.Name}' {member.PeerURLs} {member.ClientURLs}" : member.Name);

    private async Task<List<string>> RunAsync(string endpoint)
    {
        using var connection = new Connection(endpoint);
        var tokens = await LogInAsync(connection);
        var draw = new FieldValues(new Random(1));
        List<string> answers = [];
        for (var i = 0; i < Calls; i++)
        {
            var list = (MemberListResponse)(await connection.CallAsync(new MemberListRequest(), tokens[0])).Response!;
            var request = Draw(draw, list.Members, host: $"127.0.0.{2 + i}");
            // For the other calls, etcd 3.4 checks more before the user, or less.
            var isNarrow = draw.Chance(0.2) && request is StatusRequest or MemberListRequest or MemberRemoveRequest;
            var answer = await connection.CallAsync(request, tokens[isNarrow ? 1 : 0]);
            answers.Add($"{i} {request.Descriptor.Name}: {answer.Error?.ToString() ?? Describe(answer.Response)}");
        }

        return answers;
    }

    /// <summary>
    /// Each call needs a host of its own. etcd makes a member's id from its URL and the present second, and refuses the
    /// id of a removed member.
    /// </summary>
    private IMessage Draw(FieldValues draw, IList<Member> members, string host)
    {
        var voter = members.Single(member => !member.IsLearner);
        var learner = members.FirstOrDefault(member => member.IsLearner);
        var id = draw.OneOf(voter.ID, learner?.ID ?? 2, learner?.ID ?? 2, 2UL);
        var url = draw.OneOf(
            $"http://{host}:{_port}", $"http://{host}:{_port + 1}", voter.PeerURLs[0], "http://127.0.0.1", "x");
        return draw.Below(9) switch
        {
            // etcd takes only one learner.
            < 2 when learner is null => new MemberAddRequest { PeerURLs = { url }, IsLearner = true },
            // etcd 3.4 crashes on an invalid URL here, and forgets that a moved member is a learner.
            < 3 => new MemberUpdateRequest { ID = id, PeerURLs = { voter.PeerURLs } },
            3 => new MemberRemoveRequest { ID = id },
            4 => new MemberPromoteRequest { ID = id },
            5 => new MoveLeaderRequest { TargetID = id },
            6 => new StatusRequest(),
            7 => new MemberListRequest(),
            _ => draw.OneOf<IMessage>(new HashKVRequest(), new DefragmentRequest()),
        };
    }
}
