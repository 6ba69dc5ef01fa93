using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>Checks the answers that the model does not give: about members, hashes, and observed elections.</summary>
/// <param name="keys">The last state of the model, which knows all revisions.</param>
/// <param name="calls">All calls.</param>
/// <param name="compactions">The calls of Compact that may have succeeded.</param>
internal sealed class MemberChecks(KeySpace keys, IReadOnlyList<Exchange> calls, IReadOnlyList<Exchange> compactions)
{
    /// <summary>Peer URLs that a member must refuse. Simulated addresses have no port.</summary>
    public static string[] InvalidUrls => ["nonsense", "http://n1:2380"];

    /// <summary>What somebody has said first about something that never changes.</summary>
    private readonly Dictionary<(string What, long Of), (ulong Value, Exchange Call)> _said = [];

    public IEnumerable<Finding> Check(Exchange call)
    {
        long told = 0;
        foreach (var (ticks, response) in call.Responses)
        {
            var header = response.Header;
            // As in etcd, these may have no header.
            if (header.MemberId == 0 && response is DefragmentResponse or MoveLeaderResponse or SnapshotResponse)
                continue;
            var problem = (call.Cluster is { } of ? Agree("the cluster's id", (long)of, header.ClusterId, call) : null)
                ?? Agree("its id", call.Server, header.MemberId, call)
                ?? Agree("which server has that id", (long)header.MemberId, (ulong)call.Server, call)
                ?? Problem(call, response, header);
            if (problem is not null)
                yield return new(ticks, EtcdProperties.Members, $"{call} gets {CallText.Of(response)}, but {problem}");
            if (call is not { Path: MethodPaths.Observe, Request: LeaderRequest observed })
                continue;
            var leader = ((LeaderResponse)response).Kv;
            var first = Line.Named(observed.Name).First(keys, header.Revision);
            if (!leader.Equals(first) || leader.ModRevision == told || header.Revision < told)
            {
                yield return new(ticks, EtcdProperties.Observation, $"{call} gets {CallText.Of(response)}, but "
                    + (leader.Equals(first) ? $"it has got revision {told} before"
                        : first is null ? "nobody leads then" : $"{CallText.Of(first)} leads then"));
            }

            told = leader.ModRevision;
        }

        if (call is { IsUnknown: false, IsRefused: false, Error: { } error }
            && PermissionFact.RefusalIn(error.Text) is null && !MayFail(call, error))
            yield return new(call.EndedTicks, EtcdProperties.Members, $"{call} fails with \"{error.Text}\"");
    }

    /// <summary>The search and the check of watches judge the errors of the other calls.</summary>
    private bool MayFail(Exchange call, EtcdError error) => call.Request switch
    {
        LeaseKeepAliveRequest => false,
        LeaderRequest => call.Path != MethodPaths.Observe,
        HashKVRequest { Revision: > 0 and var revision } => error == EtcdError.Compacted
            ? MayBeCompacted(revision, call)
            : error == EtcdError.FutureRevision && AnsweredWriteAfter(revision - 1, call) is null,
        MemberAddRequest or MemberRemoveRequest or MemberUpdateRequest or MemberPromoteRequest or MoveLeaderRequest =>
            error.Code != (int)GrpcStatus.Internal,
        var request => request is WatchRequest || StoreRules.Knows(request),
    };

    /// <summary>A compaction keeps its own revision.</summary>
    private bool MayBeCompacted(long revision, Exchange call) => compactions.Any(
        each => each.CalledTicks <= call.EndedTicks && ((CompactionRequest)each.Request).Revision > revision);

    private string? Problem(Exchange call, object response, ResponseHeader header) => (call.Request, response) switch
    {
        (_, StatusResponse or WatchResponse { WatchId: -1, Created: false })
            when AnsweredWriteAfter(header.Revision, call) is { } write => $"the member had answered {write} before",
        (_, StatusResponse { Leader: not 0 } status) =>
            Agree($"the leader of term {status.RaftTerm}", 0, status.Leader, call),
        (HashKVRequest asked, HashKVResponse hash) =>
            AgreeOnHash(asked.Revision > 0 ? asked.Revision : header.Revision, hash.Hash, call),
        (_, HashResponse hash) => AgreeOnHash(header.Revision, hash.Hash, call),
        (MemberAddRequest add, MemberAddResponse added) when added.Member?.PeerURLs.Equals(add.PeerURLs) != true
            || !added.Members.Contains(added.Member) => "the new member is missing",
        (MemberRemoveRequest remove, MemberRemoveResponse rest) when rest.Members.Any(each => each.ID == remove.ID) =>
            "the removed member is still there",
        (MemberUpdateRequest { PeerURLs: [var url] }, MemberUpdateResponse updated)
            when InvalidUrls.Contains(url) || updated.Members.Count(each => each.PeerURLs[0] == url) > 1 =>
            "the URL is invalid or belongs to another member",
        (MemberPromoteRequest promote, MemberPromoteResponse promoted)
            when promoted.Members.Any(each => each.ID == promote.ID && each.IsLearner) => "the member is a learner",
        (MemberListRequest { Linearizable: true }, MemberListResponse list) => calls.FirstOrDefault(
            change => change.EndedTicks < call.CalledTicks && IsIgnored(change, list)) is { } earlier
            ? $"{earlier} had succeeded before"
            : null,
        _ => null,
    };

    /// <summary>A later write that the same process has answered before a call began.</summary>
    private Exchange? AnsweredWriteAfter(long revision, Exchange call) => calls.FirstOrDefault(
        write => write.Process == call.Process && write.EndedTicks < call.CalledTicks
            && write.Response is PutResponse put && put.Header.Revision > revision);

    private bool IsIgnored(Exchange change, MemberListResponse list) => (change.Request, change.Response) switch
    {
        (MemberRemoveRequest remove, not null) => list.Members.Any(member => member.ID == remove.ID),
        (_, MemberAddResponse { Member.ID: var id }) => list.Members.All(member => member.ID != id)
            && !calls.Any(call => (call.Request as MemberRemoveRequest)?.ID == id),
        _ => false,
    };

    private string? Agree(string what, long of, ulong value, Exchange call) =>
        _said.TryAdd((what, of), (value, call)) || _said[(what, of)] is var first && first.Value == value
            ? null
            : $"{what} is {value}, and was {_said[(what, of)].Value} for {_said[(what, of)].Call}";

    /// <summary>Until the log has recorded a format, the hash includes the users.</summary>
    private string? AgreeOnHash(long revision, ulong hash, Exchange call) => call.WasUpgraded is { } wasUpgraded
        ? Agree(wasUpgraded ? "the hash" : "the hash with the users", revision, hash, call)
        : null;
}
