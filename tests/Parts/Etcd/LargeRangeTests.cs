using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Services;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>The parts that read a range in several turns of the loop.</summary>
public sealed class LargeRangeTests
{
    private readonly KvStateMachine _machine = new(new KvOptions { Limits = new() { MaxScanItems = 3 } });
    private ClientId _client = new(1);
    private ulong _applied;

    [Fact]
    public void A_view_shows_its_first_state_whatever_is_written_and_compacted()
    {
        Apply(KvRequest.BeginHistory);
        _client = Apply(KvRequest.OpenSession).Session!.Client;
        var random = new Random(1);
        var state = new SortedDictionary<string, byte>(StringComparer.Ordinal);
        for (var round = 0; round < 100; round++)
        {
            var expected = state.ToList();
            var found = new List<KeyValuePair<string, byte>>();
            using var views = new KvViews(_machine);
            var first = _machine.Query(KvRequest.Scan(new KvScan()) with { Views = views }).Page!;
            for (var page = first.Items; page is not null; page = first.Rest?.Read(3))
            {
                found.AddRange(page.Select(item => KeyValuePair.Create($"{item.Key}", item.Value.Span[0])));
                for (var i = 0; i < 4; i++)
                {
                    var key = $"{random.Next(30)}";
                    Apply(random.Next(3) == 0 && state.Remove(key)
                        ? KvRequest.Delete(key)
                        : KvRequest.Put(key, new[] { state[key] = (byte)random.Next(256) }));
                }

                Apply(KvRequest.Compact(_machine.Revision));
            }

            Assert.Equal(expected, found);
        }
    }

    [Fact]
    public void The_last_key_of_a_range_needs_the_memory_of_one_page()
    {
        var selection = new RangeSelection(new() { Limit = 1, SortOrder = RangeRequest.Types.SortOrder.Descend });
        foreach (var page in Enumerable.Range(0, 1000).Select(i => new KvItem($"{i:000}", new byte[1000])).Chunk(10))
        {
            selection.Add(page);
            Assert.InRange(selection.Bytes, 1, 10 * 1000);
        }

        var (keys, more) = selection.Finish();
        Assert.Equal(("999", true), (Assert.Single(keys).Key.ToStringUtf8(), more));
    }

    private KvResult Apply(KvRequest request)
    {
        var number = new RequestId(++_applied);
        var result = _machine.Apply(
            new LogIndex((long)_applied), KvCommandCodec.Encode(new KvCommand(request, _client, number, number)));
        Assert.Equal(KvStatus.Ok, result.Status);
        return result;
    }
}
