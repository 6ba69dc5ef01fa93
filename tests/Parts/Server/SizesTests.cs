using RaftKv.Consensus;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Server;

public sealed class SizesTests
{
    [Fact]
    public void The_defaults_are_in_range_and_fit_together()
    {
        new Sizes().Validate();

        Assert.Empty(new Sizes().FindMismatches());
    }

    [Fact]
    public void A_store_refuses_a_size_with_which_its_work_would_never_end()
    {
        var options = new KvOptions { Sizes = new Sizes { SliceWork = 0 } };

        var problem = Assert.Throws<ArgumentOutOfRangeException>(() => new KvStateMachine(options));

        Assert.Equal(nameof(Sizes.SliceWork), problem.ParamName);
    }

    [Fact]
    public void A_result_that_would_fill_its_session_is_a_mismatch() =>
        Assert.Contains("session", Assert.Single(new Sizes { FoundBytes = 100 }.FindMismatches()));
}
