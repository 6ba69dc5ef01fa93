using RaftKv.Linearizability;
using RaftKv.Sim;
using Xunit;
using KvOperation = RaftKv.Linearizability.Operation<RaftKv.Linearizability.KvInput, RaftKv.Linearizability.KvOutput>;

namespace RaftKv.Parts.Sim.Engine;

/// <summary>In the history of a compiled program, a client's next call comes after its last answer.</summary>
public sealed class ClientOrderTests
{
    [Theory]
    [InlineData(5, 9)]
    [InlineData(5, 5)]
    public void A_client_must_read_its_own_write(long call, long answer) =>
        Assert.Equal(Verdict.Illegal, Judge(Put(1, "x", 0, 5), Missed(1, "x", call, answer)));

    [Fact]
    public void An_operation_without_an_answer_does_not_count_as_pipelining() => Assert.Equal(
        Verdict.Illegal, Judge(new(1, KvInput.Put("y", "1"), 0), Put(1, "x", 3, 5), Missed(1, "x", 5, 9)));

    [Fact]
    public void A_client_that_pipelines_keeps_its_times() =>
        Assert.Equal(Verdict.Linearizable, Judge(Put(1, "y", 0, 2), Put(1, "x", 1, 5), Missed(1, "x", 5, 9)));

    [Fact]
    public void Calls_that_begin_at_the_same_time_stay_concurrent() =>
        Assert.Equal(Verdict.Linearizable, Judge(Put(1, "x", 5, 5), Missed(1, "x", 5, 5)));

    [Fact]
    public void Different_clients_stay_concurrent_even_if_each_calls_again() => Assert.Equal(
        Verdict.Linearizable,
        Judge(Put(1, "x", 0, 5), Put(2, "y", 0, 5), Missed(1, "y", 5, 9), Put(2, "z", 5, 9), Missed(3, "x", 5, 9)));

    [Fact]
    public void A_later_time_stays_later_and_is_printed_as_the_program_wrote_it()
    {
        KvOperation[] history = [Put(1, "x", long.MinValue, 5), Missed(2, "x", 6, long.MaxValue - 1)];
        var order = new ClientOrder<KvInput, KvOutput>(history);

        Assert.Equal(Verdict.Illegal, Judge(history));
        Assert.Equal("9,223,372,036,854,775,806", order.Print(order.Apply(history[1]).Return));
    }

    private static KvOperation Put(int client, string key, long call, long answer) =>
        new(client, KvInput.Put(key, "1"), KvOutput.Done, call, answer);

    private static KvOperation Missed(int client, string key, long call, long answer) =>
        new(client, KvInput.Get(key), KvOutput.Read(null), call, answer);

    private static Verdict Judge(params KvOperation[] history) =>
        Checker.Check(new KvModel(), [.. history.Select(new ClientOrder<KvInput, KvOutput>(history).Apply)]).Verdict;
}
