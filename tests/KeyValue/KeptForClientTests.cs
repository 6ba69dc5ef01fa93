using RaftKv.CoreRigs;
using Xunit;

namespace RaftKv.KeyValue.Tests;

/// <summary>The limits of what a store keeps for a client: results for retries, and history for a read.</summary>
public sealed class KeptForClientTests
{
    [Theory]
    [InlineData(99, null)]
    [InlineData(100, KvReason.SessionHoldsTooMuch)]
    public void A_session_whose_results_reach_their_limit_gets_no_further_values(int bytes, KvReason? refusal)
    {
        var store = KvRig.WithHistory(new KvOptions { Sizes = new() { FoundBytes = 100 } });
        var put = KvRequest.Put("k", new byte[bytes]);
        var swap = KvRequest.CompareAndSwap("k", null, new byte[1]);
        store.Apply(KvCommands.Of(put, number: 1));
        store.Apply(KvCommands.Of(swap, number: 2));

        Assert.Equal(refusal, store.Apply(KvCommands.Of(swap, number: 3)).Refusal?.Reason);
        Assert.Null(store.Apply(KvCommands.Of(put, number: 4)).Refusal);
        Assert.Null(store.Apply(KvCommands.Of(swap, number: 5, first: 5)).Refusal);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(7, false)]
    [InlineData(13, true)]
    public void A_read_is_too_slow_only_when_the_history_since_its_start_exceeds_the_limit(int writes, bool isTooSlow)
    {
        var store = KvRig.WithHistory(new KvOptions { Sizes = new() { BacklogBytes = 10_000 } });
        Write(20);
        var backlog = new ReaderBacklog(store.InMemory);
        Write(writes);
        Assert.Null(backlog.WhyTooLarge());

        store.Execute(KvRequest.Compact(store.InMemory.Revision));

        Assert.Equal(isTooSlow, backlog.WhyTooLarge() is not null);

        void Write(int count)
        {
            for (var done = 0; done < count; done++)
                store.Execute(KvRequest.Put("k", new byte[1_000]));
        }
    }
}
