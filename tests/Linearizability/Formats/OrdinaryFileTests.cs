using System.IO.Compression;
using System.Text;
using RaftKv.Linearizability.Formats;
using Xunit;

namespace RaftKv.Linearizability.Tests.Formats;

/// <summary>Ordinary variants of a file give the same history, and files beyond the limits are refused.</summary>
public sealed class OrdinaryFileTests
{
    private static readonly string[] _events =
        ["0\t:invoke\t:write\t1", "0\t:ok\t:write\t1", "1\t:invoke\t:read\tnil", "1\t:ok\t:read\t2"];

    public static TheoryData<string> Texts =>
    [
        HistoryText.Sequence("write 1 | read nil => 2"),
        $"[\n{HistoryText.Sequence("write 1 | read nil => 2")}]",
        """
        {"process":0,"type":"invoke","f":"write","value":1}
        {"process":0,"type":"ok","f":"write","value":1}
        """,
        """
        {"ops":1,"model":"kv","format":"kv-history-1"}
        {"c":"1","f":"put","k":"a","v":"é","t":[1,2.0]}
        """,
        string.Join('\n', _events),
    ];

    [Theory]
    [MemberData(nameof(Texts))]
    public void Blanks_line_endings_and_encodings_do_not_matter(string text)
    {
        var expected = HistoryText.Read(text).Operations;
        Assert.NotEmpty(expected);
        foreach (var ending in new[] { "\r\n", "\r", "\n\n", " \n \t" })
        {
            var variant = "\uFEFF" + ending + text.ReplaceLineEndings(ending) + ending;
            foreach (var encoding in new[] { Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode })
            {
                var bytes = encoding.GetBytes(variant);
                Assert.Equal(expected, HistoryText.Read(HistoryText.Gzip(bytes)).Operations);
                Assert.Equal(expected, HistoryReader.Read(new Pipe(bytes, chunk: 1), "pipe").Operations);
            }
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("INFO  jepsen.util - ")]
    [InlineData("INFO [2020-03-04 10:11:12,345] jepsen worker 0 - jepsen.util ")]
    [InlineData("2020-03-04 10:11:12,345{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ")]
    [InlineData("[2020-03-04T10:11:12Z] INFO jepsen.print: ")]
    public void Log_lines_may_have_time_stamps(string prefix)
    {
        var history = HistoryText.Read(string.Join('\n', [
            "2020-03-04 10:11:12,000 INFO jepsen.core: Running test",
            .. _events.Select(line => prefix + line),
            prefix + ":nemesis\t:info\t:start\t\"cut off {n1",
            " {:process 1, :type :ok, :f :read, :value 2}"]));
        Assert.Equal((2, Verdict.Illegal), (history.Operations.Count, HistoryText.Check(history).Verdict));
        Assert.Contains("left out 3 of the events: 2 in other lines of the log, 1 of the nemesis", history.Notes);
    }

    [Fact]
    public void An_operation_that_failed_with_an_error_did_not_happen() =>
        Assert.Equal(Verdict.Linearizable, HistoryText.Check("""
            INFO  jepsen.util - 1	:invoke	:write	3
            INFO  jepsen.util - 1	:ok	:write	3
            INFO  jepsen.util - 1	:invoke	:write	5
            INFO  jepsen.util - 1	:fail	:write	5
            INFO  jepsen.util - 2	:invoke	:cas	[3 4]
            INFO  jepsen.util - 2	:fail	:cas	[3 4]	connection refused
            """));

    [Fact]
    public void An_endless_line_is_refused()
    {
        var endless = new Pipe(Encoding.UTF8.GetBytes(new string('[', 1 << 16)), chunk: 1 << 16, repeats: true);
        var malformed = Assert.Throws<MalformedHistoryException>(() => HistoryReader.Read(endless, "pipe"));
        Assert.Equal("pipe:1: the line is longer than 256 MiB", malformed.Message);
    }

    [Fact]
    public void Gzip_data_that_grows_without_end_is_refused()
    {
        var member = new MemoryStream();
        using (var zip = new GZipStream(member, CompressionLevel.Optimal))
            zip.Write(Encoding.UTF8.GetBytes(";" + new string(' ', 1 << 20) + "\n"));
        var endless = new Pipe(member.ToArray(), chunk: 1 << 16, repeats: true);
        var malformed = Assert.Throws<MalformedHistoryException>(() => HistoryReader.Read(endless, "pipe"));
        Assert.Contains($"more than {Content.GrowthMax} times", malformed.Message, StringComparison.Ordinal);
    }

    private sealed class Pipe(byte[] bytes, int chunk, bool repeats = false) : MemoryStream(bytes)
    {
        public override bool CanSeek => false;

        public override int Read(byte[] buffer, int offset, int count)
        {
            Position = repeats && Position == Length ? 0 : Position;
            return base.Read(buffer, offset, Math.Min(count, chunk));
        }
    }
}
