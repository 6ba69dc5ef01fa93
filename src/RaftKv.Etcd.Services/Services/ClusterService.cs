using Google.Protobuf;
using Google.Protobuf.Collections;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Startup;

namespace RaftKv.Etcd.Services;

/// <summary>The service <c>Cluster</c>: the members and their changes.</summary>
internal sealed class ClusterService(Store store, OtherMembers others, PeerUrls peers, MemberRules rules)
{
    public IEnumerable<Method> Methods =>
    [
        Method.SelfChecking(
            "/etcdserverpb.Cluster/MemberList", "cluster/member/list", MemberListRequest.Parser,
            ListAsync) with { ServesAlone = true },
        Change(
            "Add", MemberAddRequest.Parser, ToAddition,
            (MemberAddResponse response, ResponseHeader header) => response.Header = header,
            response => response.Members,
            (response, added) => response.Member = response.Members.FirstOrDefault(member => member.ID == added)),
        Change(
            "Remove", MemberRemoveRequest.Parser,
            request => new MemberChange(MemberChangeKind.Remove, Find(request.ID)),
            (MemberRemoveResponse response, ResponseHeader header) => response.Header = header,
            response => response.Members),
        Change(
            "Update", MemberUpdateRequest.Parser,
            request => new MemberChange(MemberChangeKind.Move, Find(request.ID), peers.Parse(request.PeerURLs).Address),
            (MemberUpdateResponse response, ResponseHeader header) => response.Header = header,
            response => response.Members),
        Change(
            "Promote", MemberPromoteRequest.Parser,
            request => new MemberChange(MemberChangeKind.Promote, Find(request.ID)),
            (MemberPromoteResponse response, ResponseHeader header) => response.Header = header,
            response => response.Members),
    ];

    private Configuration Configuration => store.Replica.Raft.Configuration;

    /// <summary>Finds the node with an id of etcd's kind.</summary>
    /// <exception cref="EtcdException">There is none.</exception>
    public NodeId Find(ulong id)
    {
        foreach (var member in Configuration.Members)
            if (store.Identity.Of(member.Id) == id)
                return member.Id;
        throw Failures.MemberNotFound();
    }

    /// <summary>Refuses the changes for which etcd has a text. The leader checks everything again.</summary>
    private static void Check(MemberChange change, Configuration members)
    {
        if (members.Members.Any(member => member.Id != change.Id && member.Address == change.Address))
            throw EtcdException.Of(GrpcStatus.FailedPrecondition, "Peer URLs already exists");
        if (change.Kind == MemberChangeKind.Promote && !MemberRules.IsLearner(members.Find(change.Id)!.Value))
            throw EtcdException.Of(GrpcStatus.FailedPrecondition, "can only promote a learner member");
        if (change.Kind == MemberChangeKind.Remove && members.Voters.All(voter => voter == change.Id))
            throw Failures.NotEnoughMembers();
    }

    private async ValueTask<MemberListResponse> ListAsync(MemberListRequest request, Call call)
    {
        rules.RequireLogin(call);
        if (request.Linearizable)
            await store.Reads.PassBarrierOrMoveAsync(call);
        return await AnswerAsync<MemberListResponse>(
            Configuration, (response, header) => response.Header = header, response => response.Members);
    }

    /// <summary>A member begins as a learner. A client promotes it later, or its profile tells it to ask.</summary>
    private MemberChange ToAddition(MemberAddRequest request)
    {
        var (usesTls, address) = peers.Parse(request.PeerURLs);
        // `raftkv etcd` would refuse to start with the variables that etcdctl prints.
        if (MemberProfile.Of(Configuration.Find(store.Replica.Raft.Id)) is { } own && own.UsesTls != usesTls)
            throw EtcdException.Of(
                GrpcStatus.InvalidArgument,
                $"the peer URL must begin with {(own.UsesTls ? "https" : "http")}://, like those of the other members");
        return new MemberChange(MemberChangeKind.AddLearner, new NodeId(Configuration.HighestId.Value + 1), address)
        {
            Note = MemberProfile.AreIn(Configuration)
                ? new MemberProfile("", usesTls) { AwaitsVote = !request.IsLearner }.ToNote()
                : null,
        };
    }

    /// <summary>Creates a method that changes a member, for administrators only.</summary>
    private Method Change<TRequest, TResponse>(
        string name, MessageParser<TRequest> parser, Func<TRequest, MemberChange> toChange,
        Action<TResponse, ResponseHeader> setHeader, Func<TResponse, RepeatedField<Protocol.Member>> members,
        Action<TResponse, ulong>? complete = null)
        where TRequest : class, IMessage<TRequest>
        where TResponse : IMessage<TResponse>, new()
    {
        var method = Method.Unary(
            $"/etcdserverpb.Cluster/Member{name}", $"cluster/member/{name.ToLowerInvariant()}", parser,
            Method.ForAdministrators, async (request, call) =>
            {
                await store.Reads.PassBarrierOrMoveAsync(call);
                var change = toChange(request);
                call.Action = $"{new MembershipRequest([change], WhenSettled: false)}"
                    + (change.Kind == MemberChangeKind.AddLearner ? $" at {change.Address}" : "");
                await CheckAsync(change);
                var after = await store.AskAsync(ProposeAsync(change, call), call.Cancellation);
                var response = await AnswerAsync(after, setHeader, members);
                complete?.Invoke(response, store.Identity.Of(change.Id));
                return response;
            });
        return method with { Action = "Changing the members" };
    }

    private async Task CheckAsync(MemberChange change)
    {
        Check(change, Configuration);
        if (change.Kind == MemberChangeKind.Promote)
            await rules.RequireInSyncAsync(Configuration.Find(change.Id)!.Value);
    }

    private async Task<Configuration> ProposeAsync(MemberChange change, Call call)
    {
        // etcd's clients add a member before they start it. No majority needs a learner.
        var force = change.Kind == MemberChangeKind.AddLearner;
        try
        {
            return await store.Clerk.ChangeMembersAsync([change], force, call.Cancellation);
        }
        catch (KvRejectedException refused) when (refused.Refusal is null && !force)
        {
            // Either another change was faster, or too few voters answer the leader.
            await store.Reads.PassBarrierAsync(call.Cancellation);
            if (Configuration.Find(change.Id) is null)
                throw Failures.MemberNotFound();
            Check(change, Configuration);
            throw change.Kind == MemberChangeKind.Promote
                ? Failures.NotEnoughMembers()
                : EtcdException.Of(GrpcStatus.Unavailable, "unhealthy cluster");
        }
    }

    private async ValueTask<TResponse> AnswerAsync<TResponse>(
        Configuration shown, Action<TResponse, ResponseHeader> setHeader,
        Func<TResponse, RepeatedField<Protocol.Member>> members)
        where TResponse : new()
    {
        var response = new TResponse();
        setHeader(response, store.Header());
        // All members are asked at once.
        foreach (var (member, url) in shown.Members.Select(each => (each, FindUrlsAsync(each))).ToArray())
            members(response).Add(Describe(member, await url));
        return response;
    }

    private Task<string> FindUrlsAsync(Consensus.Member member) =>
        MemberProfile.Of(member) is { } profile ? Task.FromResult(profile.ClientUrls) : others.FindUrlAsync(member);

    private Protocol.Member Describe(Consensus.Member member, string urls)
    {
        var described = new Protocol.Member
        {
            ID = store.Identity.Of(member.Id),
            Name = MemberProfile.Of(member)?.Name ?? $"node{member.Id.Value}",
            IsLearner = MemberRules.IsLearner(member),
        };
        described.PeerURLs.Add(peers.Of(member));
        described.ClientURLs.Add(urls.Split(',', StringSplitOptions.RemoveEmptyEntries));
        return described;
    }
}
