using System.IO.Compression;
using System.Text;
using Xunit;

namespace RaftKv.Linearizability.Tests.Formats;

/// <summary>Histories written out in a test.</summary>
internal static class HistoryText
{
    public static RecordedHistory Read(string text) => Read(Encoding.UTF8.GetBytes(text));

    public static RecordedHistory Read(byte[] bytes) => HistoryReader.Read(new MemoryStream(bytes), "test");

    /// <summary>Reads a history as the command line does.</summary>
    public static RecordedHistory Read(string text, HistoryOptions options) =>
        HistoryReader.Read(new MemoryStream(Encoding.UTF8.GetBytes(text)), "test", options);

    /// <summary>
    /// Operations of one client as EDN, one after another. They are separated by "|", and each is "F VALUE" or
    /// "F VALUE => ANSWER".
    /// </summary>
    public static string Sequence(string operations) => string.Concat(operations.Split('|').Select(operation =>
    {
        var (words, answer) = (operation.Split("=>")[0].Trim().Split(' ', 2), operation.Split("=>"));
        return $"{{:process 0, :type :invoke, :f :{words[0]}, :value {words[1]}}}\n"
            + $"{{:process 0, :type :ok, :f :{words[0]}, :value {(answer.Length > 1 ? answer[1] : words[1])}}}\n";
    }));

    public static Verdict Check(string text) => Check(Read(text)).Verdict;

    public static CheckResult Check(RecordedHistory history, Budget budget = default) =>
        Checker.Check(history.Model, history.Operations, budget);

    public static byte[] Gzip(string text) => Gzip(Encoding.UTF8.GetBytes(text));

    public static byte[] Gzip(byte[] content)
    {
        var bytes = new MemoryStream();
        using (var zip = new GZipStream(bytes, CompressionLevel.Fastest))
            zip.Write(content);
        return bytes.ToArray();
    }

    public static void Rejects(string text, int line, string reason)
    {
        var malformed = Assert.Throws<MalformedHistoryException>(() => Read(text));
        Assert.Equal(("test", line), (malformed.File, malformed.Line));
        Assert.Contains(reason, malformed.Message, StringComparison.Ordinal);
    }
}
