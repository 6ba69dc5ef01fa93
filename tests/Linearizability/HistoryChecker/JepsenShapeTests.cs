using System.Text.Json.Nodes;
using RaftKv.HistoryChecker.Commands;
using RaftKv.Linearizability.Tests.Formats;
using Xunit;

namespace RaftKv.Linearizability.Tests.HistoryChecker;

/// <summary>Queues, deletes, events without a process, failed writes, and the JSON of the commands.</summary>
public sealed class JepsenShapeTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("historychecker").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("enqueue 7 | enqueue 8 | dequeue nil => 7", 0, "(fifo-queue, 3 operations")]
    [InlineData("enqueue 7 | dequeue nil => 7 | dequeue nil => 7", 1, "dequeued 7 between 4 and 5")]
    [InlineData("enqueue 7 | enqueue 8 | dequeue nil => 8", 1, "with --model unordered-queue, the history is lin")]
    [InlineData("enqueue 7 | dequeue nil", 1, "dequeued nothing")]
    [InlineData("enqueue [1 7] | enqueue [2 8] | dequeue [2 nil] => [2 8]", 0, "independent fifo-queue")]
    [InlineData("enqueue 7", 2, "the history has no completed read")]
    [InlineData("enqueue nil", 2, "must not be nil")]
    [InlineData("put 1 :key 0 | delete nil :key 0 | get nil :key 0", 0, "linearizable (kv")]
    [InlineData("put 1 :key 0 | delete nil :key 0 | get nil :key 0 => 1", 1, "stale: client 0 delete 0")]
    [InlineData("delete nil :key 0 | put \"a\" :key 0 | delete nil :key 0 | get nil :key 0 => \"\"", 0, "(kv")]
    [InlineData("write 1 | delete nil | read nil => 1", 1, "illegal (cas-register")]
    public void Queues_and_deletes_get_a_verdict(string operations, int exitCode, string text) =>
        Assert.Contains(text, Run(exitCode, "check", "--verify", Write(HistoryText.Sequence(operations))));

    [Theory]
    [InlineData(false, Verdict.Linearizable)]
    [InlineData(true, Verdict.Illegal)]
    public void A_long_queue_of_concurrent_enqueues_needs_no_search(bool overtakes, Verdict verdict)
    {
        var pairs = Enumerable.Range(0, 500).Select(pair => $$"""
            {:process 1 :type :invoke :f :enqueue :value {{2 * pair}}}
            {:process 2 :type :invoke :f :enqueue :value {{(2 * pair) + 1}}}
            {:process 1 :type :ok :f :enqueue :value {{2 * pair}}}
            {:process 2 :type :ok :f :enqueue :value {{(2 * pair) + 1}}}

            """);
        var order = Enumerable.Range(0, 998).Select(element => element % 4 < 2 ? element ^ 1 : element).ToArray();
        order[^1] = overtakes ? 999 : order[^1];
        var dequeues = HistoryText.Sequence(string.Join('|', order.Select(element => $"dequeue nil => {element}")));

        var history = HistoryText.Read(string.Concat(pairs) + dequeues);

        Assert.Equal(verdict, HistoryText.Check(history, new Budget { Steps = 10_000 }).Verdict);
    }

    [Fact]
    public void Transactions_need_no_process_unless_they_overlap()
    {
        const string Append = "{:type :invoke :value [[:append 3 1]]}\n";
        const string Read = "{:type :invoke :value [[:r 3 nil]]}\n{:type :ok :value [[:r 3 []]]}\n";

        Assert.Equal(Verdict.Illegal, HistoryText.Check(Append + "{:type :ok :value [[:append 3 1]]}\n" + Read));
        Assert.Equal(Verdict.Linearizable, HistoryText.Check(Append + "{:type :info}\n" + Read));
        HistoryText.Rejects(Append + Read, 2, "overlaps the one on line 1");
    }

    [Theory]
    [InlineData("write 5", "read nil => 5", true)]
    [InlineData("write 5", "write 1 | cas [5 6]", true)]
    [InlineData("add 5", "add 1 | read nil => #{1 5}", true)]
    [InlineData("enqueue 5", "dequeue nil => 5", true)]
    [InlineData("txn [[:append 1 5]]", "txn [[:append 1 6]] | txn [[:r 1 nil]] => [[:r 1 [5 6]]]", true)]
    [InlineData("write 5", "read nil => 55", false)]
    [InlineData("cas [4 5]", "read nil => 5", false)]
    public void An_explanation_names_a_failed_write_if_it_explains_the_answer(string failed, string rest, bool isNamed)
    {
        var text = HistoryText.Sequence(failed).Replace(":ok", ":fail") + HistoryText.Sequence(rest);

        var output = Run(ExitCode.Illegal, "check", Write(text));

        Assert.Equal(isNamed, output.Contains("a write that was reported as failed took effect: client 0"));
    }

    [Fact]
    public void Every_command_prints_JSON()
    {
        var stale = Write(HistoryText.Sequence("write 1 | write 2 | read nil => 1"));
        var made = Path.Combine(_folder, "made.jsonl");
        var table = Path.Combine(_folder, "expected.tsv");
        File.WriteAllText(table, "file\texpected\nmade.jsonl\tlinearizable\n");

        Assert.Equal(made, (string?)Json(0, "generate", made, "--operations", "20")[0]["file"]);
        Assert.Equal(20, (int)Json(0, "convert", made, made + ".gz")[0]["operations"]!);
        Assert.Equal(
            ["linearizable", "illegal", "unreadable"],
            Json(2, "check", made, stale, "absent").Select(file => (string?)file["verdict"]));
        Assert.Equal([3, 5], Json(1, "explain", stale)[0]["core"]!.AsArray().Select(one => (int)one!["line"]!));
        var score = Json(0, "score", table);
        Assert.InRange((double)score[0]["ms"]!, 0, double.MaxValue);
        Assert.Equal(1, (int)score[1]["right"]!);
    }

    private static JsonNode[] Json(int exitCode, params string[] arguments)
    {
        using var output = new StringWriter();
        Assert.Equal(exitCode, CommandLine.Run([.. arguments, "--json"], output, TextWriter.Null));
        return [.. $"{output}".TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!)];
    }

    private static string Run(int exitCode, params string[] arguments)
    {
        using var output = new StringWriter();
        Assert.True(CommandLine.Run(arguments, output, output) == exitCode, $"{output}");
        return $"{output}";
    }

    private string Write(string text)
    {
        var path = Path.Combine(_folder, "history.edn");
        File.WriteAllText(path, text);
        return path;
    }
}
