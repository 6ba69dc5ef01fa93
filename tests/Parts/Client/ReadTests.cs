using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Rpc;
using Xunit;
using static RaftKv.Rigs.ClerkWorld;

namespace RaftKv.Parts.Client;

public sealed class ReadTests : IDisposable
{
    private readonly ClerkWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Reads_use_a_read_index_by_default_and_writes_the_log()
    {
        var clerk = _world.Clerk();
        _world.Answer = _ => Value(null);

        _world.Within(0, clerk.GetAsync("k"));
        _world.Within(0, clerk.PutAsync("k", "v"));
        _world.Within(0, clerk.ReadAsync(KvRequest.Get("k"), new() { Consistency = ReadConsistency.Log }));
        _world.Within(0, clerk.ReadAsync(KvRequest.Get("k"), new() { Consistency = ReadConsistency.Lease }));

        Assert.Equal(
            [ReadConsistency.ReadIndex, ReadConsistency.Log, ReadConsistency.Log, ReadConsistency.Lease],
            _world.Attempts.Select(attempt => attempt.Command.Consistency));
    }

    [Fact]
    public void Stale_reads_rotate_over_the_chosen_servers_and_ignore_leader_hints()
    {
        var clerk = _world.Clerk();
        _world.Answer = attempt => attempt.Number < 3 ? Reply(KvStatus.NotLeader, leader: "a") : Value(null);
        var reads = new ReadOptions { Consistency = ReadConsistency.Stale, Servers = ["b", "c"] };

        _world.Within(100, clerk.ReadAsync(KvRequest.Get("k"), reads));
        _world.Within(0, clerk.ReadAsync(KvRequest.Get("k"), reads));
        _world.Within(0, clerk.GetAsync("k"));

        Assert.Equal(["c", "b", "c", "b", "b", "a"], _world.Addresses);
    }

    [Fact]
    public void Connections_to_chosen_servers_stay_open_although_they_are_no_endpoints()
    {
        var clerk = _world.Clerk();
        _world.Answer = _ => Value(null);
        var reads = new ReadOptions { Consistency = ReadConsistency.Stale, Servers = ["x", "y"] };

        _world.Within(0, clerk.ReadAsync(KvRequest.Get("k"), reads));
        _world.Within(0, clerk.ReadAsync(KvRequest.Get("k"), reads));
        _world.Within(0, clerk.GetAsync("k"));

        Assert.Equal(["a", "x", "y"], _world.Open.Order());
    }

    [Fact]
    public void A_read_ends_when_all_its_servers_refuse()
    {
        var clerk = _world.Clerk();
        _world.Answer = _ => Failed(RpcOutcome.Refused);
        var reads = new ReadOptions { Consistency = ReadConsistency.Stale, Servers = ["x", "y"] };

        Assert.Throws<ClerkRefusedException>(
            () => _world.Within(100, clerk.ReadAsync(KvRequest.Get("k"), reads)));
        Assert.Equal(["y", "x"], _world.Addresses);
    }

    [Fact]
    public void An_impossible_combination_of_read_options_is_an_argument_error()
    {
        var clerk = _world.Clerk();
        Refused(KvRequest.Put("k", default), ReadOptions.Default);
        Refused(KvRequest.Get("k"), new() { Servers = [] });
        Refused(KvRequest.Get("k"), new() { Servers = ["a"], Consistency = ReadConsistency.Log });
        Assert.Empty(_world.Attempts);

        void Refused(KvRequest request, ReadOptions reads) => Assert.Throws<ArgumentException>(() =>
        {
            _ = clerk.ReadAsync(request, reads).AsTask();
        });
    }
}
