using System.Globalization;
using System.Text;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Maintenance;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>A server that knows that it differs does not answer, whether its class has a version or not.</summary>
public abstract class ClassDifferenceTests<TRight, TChanged>
    where TRight : Account
    where TChanged : Account
{
    [Fact]
    public void A_changed_build_never_shows_another_past() => ClassLab.Run<TRight>(async lab =>
    {
        await DepositAsync(lab, times: 3);

        await lab.DeployAsync<TChanged>(1, 2);
        Assert.Same(lab.Server(3), lab.Cluster.Leader);
        Assert.Equal(300, await BalanceAsync(lab));
        await lab.DeployAsync<TChanged>(3);
        await RequireRefusalAsync(lab);

        await lab.DeployAsync<TRight>(2);
        Assert.Equal(300, await BalanceAsync(lab));
    });

    [Fact]
    public void A_server_that_differs_sends_its_callers_on_and_returns_the_lead() => ClassLab.Run<TRight>(async lab =>
    {
        await DepositAsync(lab, times: 1);
        await lab.DeployAsync<TChanged>(1);
        var query = new KvRequest(KvOperation.Query, nameof(Account.Balance));
        var stale = new KvCommand(query, new(7), new(1), new(1)) { Consistency = ReadConsistency.Stale };

        Assert.Equal(KvStatus.NotLeader, (await lab.Server(1).ExecuteAsync(stale)).Status);
        await lab.Cluster.Leader.Replica.TransferAsync(new NodeId(1));
        await DepositAsync(lab, times: 1);

        Assert.NotSame(lab.Server(1), lab.Cluster.Leader);
        Assert.Equal(200, await BalanceAsync(lab));
        Assert.Single(lab.Faults);
    });

    [Fact]
    public void A_leader_from_which_all_others_differ_is_the_one_that_differs() => ClassLab.Run<TRight>(async lab =>
    {
        await lab.DeployAsync<TChanged>(1);
        await lab.LeadAsync(1);

        await DepositAsync(lab, times: 1);
        await lab.RestAsync();

        Assert.Contains("on node 1 has other results", Assert.Single(lab.Faults), StringComparison.Ordinal);
        Assert.Equal(100, await BalanceAsync(lab));
        await lab.DeployAsync<TRight>(2, 3, 1);
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void An_outvoted_leader_gives_no_backup_before_its_verdict() => ClassLab.Run<TRight>(async lab =>
    {
        await lab.DeployAsync<TChanged>(1);
        await lab.LeadAsync(1);
        var (leader, refusal) = (lab.Server(1).Class!, default(string));
        leader.Difference.Began += () => refusal = leader.WhyNoBackup;

        await DepositAsync(lab, times: 1);
        await lab.RestAsync();

        Assert.NotNull(refusal);
    });

    [Fact]
    public void A_learner_with_the_state_of_an_outvoted_leader_differs_too() => ClassLab.Run<TRight>(async lab =>
    {
        await lab.DeployAsync<TChanged>(1);
        await lab.JoinAsync(4);
        await lab.LeadAsync(1);

        await DepositAsync(lab, times: 1);
        await lab.RestAsync();

        Assert.Equal([1, 4], Enumerable.Range(1, 4).Where(id => lab.Server(id).Class!.Difference.Exists));
        var result = await lab.Server(4).Class!.CheckAsync(new(new KvReply(new KvResult(KvStatus.Ok, default))));
        Assert.Equal(KvStatus.Unknown, result.Status);
    });

    [Fact]
    public void Of_two_voters_that_differ_neither_answers() => ClassLab.Run<TRight>(async lab =>
    {
        await lab.DeployAsync<TChanged>(1);
        await lab.LeadAsync(1);
        await lab.Cluster.Leader.Replica.ChangeMembershipAsync([new(MemberChangeKind.Demote, new NodeId(3))]);

        await DepositAsync(lab, times: 1);
        await lab.RestAsync();

        await RequireRefusalAsync(lab);
    });

    [Fact]
    public void A_client_cannot_send_what_only_a_leader_may() => ClassLab.Run<TRight>(async lab =>
    {
        var leader = lab.Cluster.Leader;
        var last = leader.Replica.Raft.LastIndex;
        var verdict = new KvCommand(LeaderCalls.Verdict with { Value = new byte[8] }, default, new(1), new(1));
        var wrapped = UnversionedCalls.Wrap(verdict, new ClassStamp(1, new(1), 1, []));

        Assert.Equal(KvStatus.Rejected, (await leader.ExecuteAsync(verdict)).Status);
        Assert.Equal(
            KvStatus.Rejected, (await leader.ExecuteAsync(wrapped with { Consistency = ReadConsistency.Log })).Status);
        Assert.Equal(last, leader.Replica.Raft.LastIndex);
    });

    [Fact]
    public void A_snapshot_keeps_the_difference_through_a_restart_and_a_transfer() => ClassLab.Run<TRight>(async lab =>
    {
        await DepositAsync(lab, times: 1);
        await lab.DeployAsync<TChanged>(1, 2, 3);
        lab.Cluster.Servers.ForEach(server => server.Replica.Snapshots.TakeNow());
        await lab.RestAsync();

        await lab.DeployAsync<TChanged>(1, 2, 3);
        await lab.JoinAsync(4);

        Assert.Equal(4, lab.Faults.Count());
        await RequireRefusalAsync(lab);
    });

    [Theory]
    [InlineData(true, "It has the results that the callers")]
    [InlineData(false, "The callers of the commands 3 to 3 may have got other results")]
    public void One_step_makes_a_state_the_truth_for_all(bool trustsLeader, string said) =>
        ClassLab.Run<TRight>(async lab =>
        {
            await lab.LeadAsync(1);
            await DepositAsync(lab, times: 1);
            // The state needs several pieces.
            await lab.Client<TRight>().CallAsync(account => account.Note(new string('x', 700_000)));
            await lab.RestAsync();
            var receipt = await lab.Client<TRight>().CallAsync(account => account.NewReceipt());
            await lab.RestAsync();
            await lab.RestAsync();
            Assert.Equal(3, lab.Faults.Count());
            await RequireRefusalAsync(lab);
            Assert.Single(await StoreBackup.SaveAsync(lab.Clerk, lab.Rig.Platform.Disk, "backup"));

            var outcome = await lab.Clerk.ExecuteAsync(TrustRequest.For(new NodeId(trustsLeader ? 1 : 2)));

            Assert.Contains(said, Encoding.UTF8.GetString(outcome.Value!.Value.Span), StringComparison.Ordinal);
            var trusted = await lab.Client<TRight>().CallAsync(account => account.Receipt());
            Assert.Equal(trustsLeader, trusted == receipt);
            await DepositAsync(lab, times: 1);
            Assert.Single(lab.Cluster.Servers.DistinctBy(server => server.StateMachine.StateHash));
            await lab.DeployAsync<TRight>(1, 2, 3);
            await lab.JoinAsync(4);
            await lab.LeadAsync(3);
            Assert.Equal(trusted, await lab.Client<TRight>().CallAsync(account => account.Receipt()));
            Assert.Equal(200, await BalanceAsync(lab));
            Assert.Empty(lab.Faults);
        });

    [Fact]
    public void A_server_that_is_down_takes_the_trusted_state_later() => ClassLab.Run<TRight>(async lab =>
    {
        await lab.LeadAsync(1);
        var receipt = await lab.Client<TRight>().CallAsync(account => account.NewReceipt());
        await lab.RestAsync();
        await lab.Cluster.StopAsync(3);

        await lab.Clerk.ExecuteAsync(TrustRequest.For(new NodeId(1)));
        await lab.Cluster.StartAsync(3);
        await lab.RestAsync();

        await lab.LeadAsync(3);
        Assert.Equal(receipt, await lab.Client<TRight>().CallAsync(account => account.Receipt()));
        Assert.Empty(lab.Faults);
    });

    [Fact]
    public void Only_a_voter_can_be_trusted() => ClassLab.Run<TRight>(async lab =>
    {
        var refusal = await Assert.ThrowsAsync<KvRejectedException>(
            async () => await lab.Clerk.ExecuteAsync(TrustRequest.For(new NodeId(9))));
        Assert.Contains("node 9 is no voter", refusal.Message, StringComparison.Ordinal);
    });

    [Fact]
    public void A_right_class_is_never_called_different_in_another_culture() => ClassLab.Run<TRight>(async lab =>
    {
        var original = CultureInfo.CurrentCulture;
        var other = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        (other.NumberFormat.NegativeSign, other.NumberFormat.NumberDecimalSeparator) = ("~", ",");
        await lab.Client<TRight>().CallAsync(account => account.Rate(-1.5m, -0.25));
        await lab.RestAsync();
        try
        {
            CultureInfo.CurrentCulture = other;
            await lab.DeployAsync<TRight>(1, 2, 3);
            Assert.Empty(lab.Faults);
        }
        finally
        {
            CultureInfo.CurrentCulture = original;
        }
    });

    private static Task<long> BalanceAsync(ClassLab lab) => lab.Client<TRight>().CallAsync(each => each.Balance());

    private static async Task DepositAsync(ClassLab lab, int times)
    {
        for (var count = 0; count < times; count++)
            await lab.Client<TRight>().CallAsync(account => account.Deposit(100));
        await lab.RestAsync();
    }

    private static async Task RequireRefusalAsync(ClassLab lab)
    {
        var refusal = await Assert.ThrowsAsync<KvRejectedException>(() => BalanceAsync(lab));
        Assert.Contains("raftkv client trust", refusal.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<KvRejectedException>(() => DepositAsync(lab, times: 1));
    }
}

public sealed class VersionedDifferenceTests : ClassDifferenceTests<Account.Versioned, Account.VersionedWithFee>;

public sealed class UnversionedDifferenceTests : ClassDifferenceTests<Account, Account.WithFee>;

public class Account
{
    private readonly Dictionary<decimal, double> _rates = [];
    private long _balance;
    private string _note = "";
    private Guid _receipt;

    public virtual long Deposit(int amount) => _balance += amount;

    public int Note(string text) => (_note = text).Length;

    public Guid NewReceipt() => _receipt = Guid.NewGuid();

    public Dictionary<decimal, double> Rate(decimal from, double rate)
    {
        _rates[from] = rate;
        return _rates;
    }

    [Query]
    public long Balance() => _balance;

    [Query]
    public string Text() => _note;

    [Query]
    public Guid Receipt() => _receipt;

    [ClassVersion(1)]
    public sealed class Versioned : Account;

    public class WithFee : Account
    {
        public override long Deposit(int amount) => base.Deposit(amount - 1);
    }

    [ClassVersion(1)]
    public sealed class VersionedWithFee : WithFee;
}
