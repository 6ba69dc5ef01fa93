using Microsoft.Extensions.DependencyInjection;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Rigs;
using RaftKv.Server;
using RaftKv.Storage;
using Samples;
using Xunit;

#pragma warning disable CS0618 // These tests use the obsolete names on purpose.

namespace RaftKv.Scenarios.Releases;

/// <summary>The names of 34dd2e9 do what they did there.</summary>
public sealed class FirstReleaseAdapterTests
{
    private static readonly Member _self = new(new NodeId(1), "n1:1", MemberRole.Voter);
    private static readonly Configuration _members = new([_self]);
    private static readonly ReplicaOptions _options = new() { Raft = new RaftOptions { Id = _self.Id } };
    private static readonly ReplicaOptions _founding = _options with { FirstStart = FirstStart.Founds(_members) };

    [Fact]
    public void An_end_is_the_status_of_the_same_name()
    {
        Assert.All(Enum.GetValues<ProposalEnd>(), end =>
        {
            var outcome = new ProposalOutcome<int>(end, 7, _self.Id, "why");
            Assert.Equal(new(Enum.Parse<ProposalStatus>($"{end}"), 7, _self.Id, "why"), outcome);
            Assert.Equal(end, outcome.End);
            Assert.Equal($"ProposalOutcome {{ Status = {end}, Result = 7, Leader = n1, Reason = why }}", $"{outcome}");
        });
        Assert.All(Enum.GetValues<ReadEnd>(), end =>
        {
            Assert.Equal($"ReadOutcome {{ Status = {end}, Leader = n1 }}", $"{new ReadOutcome(end, _self.Id)}");
            Assert.Equal(end, (default(ReadOutcome) with { End = end }).End);
        });
        Assert.Equal(new KvResult(KvStatus.Expired, null, "gone"), KvResult.Expired("gone"));
    }

    [Fact]
    public void A_ReplicaServer_is_founded_proposes_queries_and_starts_again() => Run(async platform =>
    {
        await Assert.ThrowsAsync<MissingStorageException>(StartAsync);
        await ReplicaServer.FoundAsync("locks", _self.Id, _members, new StorageOptions(), platform.Disk);
        for (var start = 1; start <= 2; start++)
        {
            using var server = await StartAsync();
            await Task.Delay(TimeSpan.FromSeconds(2), platform.Time);
            Assert.Equal(ProposalEnd.Applied, (await server.ProposeAsync("add 5"u8.ToArray())).End);
            var (outcome, answer) = await server.QueryAsync(default);
            Assert.Equal((ReadEnd.Ready, 5 * start), (outcome.End, answer.Counter));
        }

        Task<ReplicaServer<LockResult>> StartAsync() =>
            ReplicaServer.StartAsync("locks", _self.Address, _options, new StorageOptions(), platform, new LockTable());
    });

    [Fact]
    public void Replicas_without_a_node_talk_through_their_program() => Run(async platform =>
    {
        var other = new Member(new NodeId(2), "nowhere", MemberRole.Learner);
        var sent = new List<NodeId>();
        using var replica = await Replica.StartAsync(
            _options with { FirstStart = FirstStart.Founds(new Configuration([_self, other])) }, new StorageOptions(),
            new StorageIdentity("locks", _self.Id), platform, new LockTable(),
            (in Message message) => sent.Add(message.To));
        await Task.Delay(TimeSpan.FromSeconds(2), platform.Time);
        Assert.Equal(5, (await replica.ProposeAsync("add 5"u8.ToArray())).Result.Counter);
        Assert.Contains(other.Id, sent);
    });

    [Fact]
    public void A_Clerk_from_a_container_takes_strings_as_keys_and_changes_members() => Run(async platform =>
    {
        using var server = await KvServer.StartAsync(
            new KvServerOptions { ClusterId = "c", Address = _self.Address, Replica = _founding }, platform);
        // A container would leave the loop when it disposes of the Clerk.
        var services = new ServiceCollection()
            .AddRaftKvClerk(_ => platform, new ClerkOptions { ClusterId = "c", Endpoints = [_self.Address] })
            .BuildServiceProvider();
        await using var clerk = services.GetRequiredService<Clerk>();
        await clerk.PutAsync("grüße", "1");
        Assert.True(Assert.Single((await clerk.ScanAsync("")).Items).Key == "grüße");

        using var joining = new RaftNode(
            new RaftNodeOptions { ClusterId = "c", Id = new NodeId(2), Address = "n1:2" }, platform);
        MemberChange[] changes = [new(MemberChangeKind.AddLearner, new NodeId(2), "n1:2")];
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => clerk.ChangeMembersAsync(changes, new CancellationToken(canceled: true)).AsTask());
        Assert.Equal(2, (await clerk.ChangeMembersAsync(changes, CancellationToken.None)).Members.Count);
    });

    private static void Run(Func<NodePlatform, Task> test) => Rig.Run(rig => test(rig.Platform), host: "n1");
}
