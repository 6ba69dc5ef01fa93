using System.Text;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Releases;

/// <summary>
/// The store of 34dd2e9 applied 600 random commands with tight limits and pauses of days, and wrote each result and
/// some snapshots. The nodes of an upgraded cluster begin at different snapshots, so they agree only if today's store
/// repeats every result.
/// </summary>
public sealed class Version3CommandTests
{
    private static readonly string[][] _rows =
    [
        .. ReleasedData.Rows(ReleasedData.Unpack("34dd2e9-commands")["commands.tsv"]).Select(row => row.Split('\t')),
    ];

    [Theory]
    [InlineData(KvStoreKind.HashMap)]
    [InlineData(KvStoreKind.SkipList)]
    public void Old_commands_have_their_old_results_and_lead_to_the_old_snapshots(KvStoreKind store)
    {
        var options = new KvOptions { Store = store };
        var (replayed, restored, index) = (new KvStateMachine(options), new KvStateMachine(options), LogIndex.Zero);
        foreach (var row in _rows)
        {
            var bytes = Convert.FromBase64String(row[1]);
            if (row[0] == "snapshot")
            {
                var restore = restored.BeginRestore();
                restore.Read(bytes);
                restore.Complete();
            }
            else
            {
                index = index.Next;
                Assert.Null(replayed.WhyUnreadable(bytes));
                Assert.Equal(bytes, KvCommandCodec.Encode(KvCommandCodec.Decode(bytes)));
                Assert.Equal(row[2], $"{Text(replayed.Apply(index, bytes))} sessions={replayed.SessionCount}");
                Assert.Equal(row[2], $"{Text(restored.Apply(index, bytes))} sessions={restored.SessionCount}");
            }

            Assert.Equal((replayed.StateHash, replayed.MemoryBytes), (restored.StateHash, restored.MemoryBytes));
        }

        Assert.True(index.Value >= 600);
    }

    private static string Text(KvResult result) =>
        $"{result.Status} {result.Revision} {result.Succeeded} "
        + (result.Value is { } value ? $"'{Encoding.UTF8.GetString(value.Span)}'" : "-")
        + (result.Status == KvStatus.Rejected ? $" ({result.Detail})" : "")
        + (result.Results is { } results ? $" [{string.Join("; ", results.Select(Text))}]" : "");
}
