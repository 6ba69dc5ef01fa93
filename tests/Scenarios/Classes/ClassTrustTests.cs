using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Server;
using Xunit;

namespace RaftKv.Scenarios.Classes;

/// <summary>The operator's trust in one server loses no command, whatever happens meanwhile.</summary>
public sealed class ClassTrustTests
{
    [Fact]
    public void A_command_beside_it_waits_and_is_kept() => Run(async lab =>
    {
        await lab.Client<Account.Versioned>().CallAsync(account => account.Note(new string('x', 700_000)));
        var request = Trust(1);
        Assert.Equal(KvStatus.Busy, (await lab.Server(1).ExecuteAsync(request)).Status);

        var deposit = DepositAsync(lab);

        Assert.Equal(KvStatus.Ok, (await OutcomeAsync(lab, lab.Server(1), request)).Status);
        Assert.Equal(200, await deposit);
        await RequireAgreementAsync(lab, balance: 200);
    });

    [Fact]
    public void It_ends_without_a_majority() => Run(async lab =>
    {
        await lab.Cluster.StopAsync(2);
        lab.Server(1).Dispose();

        var outcome = await OutcomeAsync(lab, lab.Server(3), Trust(3));

        Assert.Contains("has not become the leader", outcome.Detail, StringComparison.Ordinal);
    });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_change_of_the_leader_interrupts_it_and_it_can_be_repeated(int entries) => Run(async lab =>
    {
        await lab.Client<Account.Versioned>().CallAsync(account => account.Note(new string('x', 700_000)));
        await lab.RestAsync();
        var leader = lab.Server(1);
        var last = leader.Replica.Applied.Value + entries;
        leader.StateMachine.Applied += (index, _, _) =>
        {
            if (index.Value == last)
                leader.Node.Loop.Post(_ => leader.Replica.TransferAsync(new NodeId(2)), null);
        };

        var outcome = await OutcomeAsync(lab, leader, Trust(1));

        Assert.Contains("was interrupted", outcome.Detail, StringComparison.Ordinal);
        Assert.Equal(200, await DepositAsync(lab));
        await lab.Clerk.ExecuteAsync(TrustRequest.For(new NodeId(1)));
        await RequireAgreementAsync(lab, balance: 200);
    });

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_state_that_lacks_a_command_is_ignored(int piecesBefore) => Run(async lab =>
    {
        foreach (var (number, piece) in (await PiecesAsync(lab)).Index())
        {
            if (number == piecesBefore)
                await DepositAsync(lab);
            await ProposeAsync(lab, piece);
        }

        await RequireAgreementAsync(lab, balance: 200);
    });

    [Fact]
    public void A_server_that_has_missed_a_piece_does_not_answer_until_the_next_time() => Run(async lab =>
    {
        var pieces = await PiecesAsync(lab);
        await ProposeAsync(lab, pieces[0]);
        lab.Server(3).Replica.Snapshots.TakeNow();
        await lab.RestAsync();
        await lab.DeployAsync<Account.Versioned>(3);

        await ProposeAsync(lab, pieces[1]);

        Assert.Contains("has missed a part", Assert.Single(lab.Faults), StringComparison.Ordinal);
        await lab.Clerk.ExecuteAsync(TrustRequest.For(new NodeId(1)));
        await RequireAgreementAsync(lab, balance: 100);
    });

    [Fact]
    public void A_program_that_is_too_old_for_the_state_stops() => Run(async lab =>
    {
        lab.Cluster.ExpectsFault = true;

        foreach (var piece in await PiecesAsync(lab))
            await ProposeAsync(lab, piece with { Of = piece.Of with { OldestReader = 2 } });

        Assert.True(lab.Server(1).Replica.IsStopped);
        Assert.NotEqual(0, lab.Logged("needs version 2"));
    });

    [Fact]
    public void A_class_without_a_command_or_a_request_without_a_server_is_refused() =>
        ClassLab.Run<Account>(async lab =>
        {
            var unused = await Assert.ThrowsAsync<KvRejectedException>(
                async () => await lab.Clerk.ExecuteAsync(TrustRequest.For(new NodeId(1))));
            var nameless = await Assert.ThrowsAsync<KvRejectedException>(
                async () => await lab.Clerk.ExecuteAsync(TrustRequest.For(NodeId.None)));

            Assert.Contains("has run no command yet", unused.Message, StringComparison.Ordinal);
            Assert.Contains("names no server", nameless.Message, StringComparison.Ordinal);
        });

    private static void Run(Func<ClassLab, Task> test) => ClassLab.Run<Account.Versioned>(async lab =>
    {
        await lab.LeadAsync(1);
        await DepositAsync(lab);
        await lab.RestAsync();
        await test(lab);
    });

    private static Task<long> DepositAsync(ClassLab lab) =>
        lab.Client<Account.Versioned>().CallAsync(account => account.Deposit(100));

    private static KvCommand Trust(int id) => new(TrustRequest.For(new NodeId(id)), new(7), new(1), new(1));

    private static async Task<KvReply> OutcomeAsync(ClassLab lab, KvServer server, KvCommand request)
    {
        for (var attempt = 0; attempt < 100; attempt++)
        {
            if (await server.ExecuteAsync(request) is { Status: not KvStatus.Busy } reply)
                return reply;
            await lab.Rig.SleepAsync(attempt < 10 ? Rig.Moment : LabCluster.ElectionTimeout);
        }

        throw new TimeoutException("The trust does not end.");
    }

    private static async Task<StatePiece[]> PiecesAsync(ClassLab lab)
    {
        var state = lab.Server(1).StateMachine.State.Class;
        var (image, _) = await state.Object.CopyAsync(state.Version);
        var bytes = image!.Join();
        var whole = new TrustedState(1, state.Commands, state.Digest, image.OldestReader, bytes.Length);
        return [new(whole, 0, bytes[..1]), new(whole, 1, bytes[1..])];
    }

    private static async Task ProposeAsync(ClassLab lab, StatePiece piece)
    {
        await lab.Server(1).ProposeAsync(LabCluster.Command(LeaderCalls.State with { Value = piece.Encode() }));
        await lab.RestAsync();
    }

    private static async Task RequireAgreementAsync(ClassLab lab, long balance)
    {
        await lab.RestAsync();
        Assert.Empty(lab.Faults);
        Assert.Single(lab.Cluster.Servers.DistinctBy(server => server.StateMachine.StateHash));
        Assert.Equal(balance, await lab.Client<Account.Versioned>().CallAsync(account => account.Balance()));
    }
}
