using RaftKv.Consensus;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using Xunit;

namespace RaftKv.Parts.Sim;

public sealed class RequestResultsTests
{
    private static readonly KvResult _expired = new(KvStatus.Expired);

    private readonly RequestResults _results = new(new Situations());

    [Fact]
    public void A_repeated_write_has_the_same_result_until_it_is_refused()
    {
        Apply(1, KvResult.Applied(1));
        Apply(2, KvResult.Applied(1));
        Apply(3, _expired);
        // Another server is behind.
        Apply(1, KvResult.Applied(1));
    }

    [Fact]
    public void A_different_result_for_a_repeated_write_is_a_violation()
    {
        Apply(1, KvResult.Applied(1));
        Assert.Throws<InvariantViolationException>(() => Apply(2, KvResult.Applied(2)));
    }

    [Fact]
    public void A_refused_write_never_runs_later()
    {
        Apply(1, _expired);
        Assert.Throws<InvariantViolationException>(() => Apply(2, KvResult.Applied(1)));
    }

    private void Apply(int index, KvResult result) => _results.Applied(
        new LogIndex(index), new KvCommand(KvRequest.Put("k", "v"u8.ToArray()), new(1), new(1), new(1)), result);
}
