using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.HistoryChecker.Commands;
using RaftKv.Linearizability.Tests.Formats;
using Xunit;

namespace RaftKv.Linearizability.Tests.HistoryChecker;

/// <summary>The command line says how it has read a file.</summary>
public sealed class ReadingTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("historychecker").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("read nil => 0 | write 2", "0")]
    [InlineData("cas [:a :b]", ":a")]
    [InlineData("txn [[:read :x nil]] => [[:read :x 3]]", "3")]
    [InlineData("add 2 | read nil => 12", "10")]
    [InlineData("cas [nil [4 5]] => [1 [4 5]]", "4")]
    public void Check_names_the_initial_value_that_makes_a_history_legal(string operations, string initial)
    {
        var file = Write("a.edn", operations);
        Says(ExitCode.Illegal, $"with --initial {initial}, the history is linearizable", "check", file);
        Says(ExitCode.Linearizable, $"initial value: {initial}", "check", "--initial", initial, file);
    }

    [Theory]
    [InlineData("write [1 1] | read [1 nil]", 1, "Knossos ignores reads of nil")]
    [InlineData("txn [[:append 1 1] [:r 2 nil]]", 0, "(list-append, 1 operation;")]
    [InlineData("txn [[:w 1 1] [:r 2 nil]]", 0, "checked as strict serializability")]
    [InlineData("txn [[:r 1 nil]] => [[:r 1 [4]]]", 1, "nobody had added 4")]
    [InlineData("add 1 | add 2 | read nil => #{2}", 1, "the element 1 is missing")]
    [InlineData("add 1", 2, "the history has no completed read")]
    [InlineData("write 1", 2, "the history has no completed read")]
    [InlineData("txn [[:append 1 1]]", 2, "the history has no completed read")]
    [InlineData("acquire nil | acquire nil", 1, "client 0 acquired mutex between 0 and 1; client 0 acquired mutex")]
    [InlineData("release nil", 1, "client 0 released mutex between 0 and 1")]
    [InlineData("acquire nil => false", 0, "ignored fields: value")]
    [InlineData("acquire [1 :me]", 0, "ignored fields: value")]
    [InlineData("write 1 | read nil | write 2 | read nil => 1", 1, "called on lines 5, 7")]
    [InlineData(@"read nil => ""a\n\u001b[2J""", 1, @"read ""a\n\u001b[2J"" from")]
    [InlineData("txn [[:append 1 1] [:r 1 nil]] => [[:append 1 1] [:r 1 #{1}]]", 2, "a vector or a list, not a set")]
    [InlineData("read nil | write 1 | read nil => 1", 0, "(cas-register, 3 operations;")]
    public void Check_says_what_the_verdict_means(string operations, int exitCode, string text) =>
        Says(exitCode, text, "check", Write("a.edn", operations));

    [Theory]
    [InlineData("write 1 | read nil => 1 | read nil")]
    [InlineData("add 1 | read nil => 1 | read nil")]
    [InlineData("write [nil 4] => [1 4] | cas [nil [4 5]] => [2 [4 5]] | read [nil nil]")]
    [InlineData("txn [[:write 1 1]] | txn [[:read 1 nil]] => [[:read 1 1]] | txn [[:write 2 1] [:read 1 nil]]")]
    public void A_verdict_that_depends_on_the_meaning_of_nil_needs_the_users_choice(string operations)
    {
        var file = Write("a.edn", operations);
        Says(ExitCode.BadInput, "Choose --nil-reads check or --nil-reads ignore", "check", "--verify", file);
        Says(ExitCode.BadInput, "\"verdict\":\"unreadable\"", "check", "--json", file);
        Says(ExitCode.BadInput, "Choose --nil-reads", "explain", file);
        Says(ExitCode.Illegal, "verified: ", "check", "--verify", "--nil-reads", "check", file);
        Says(ExitCode.Linearizable, "verified: ", "check", "--verify", "--nil-reads", "ignore", file);
        var text = HistoryText.Sequence(operations);
        Assert.Equal(Verdict.Illegal, HistoryText.Check(text));
        Assert.Equal(Verdict.Illegal, HistoryText.Check(HistoryText.Read(text, new HistoryOptions())).Verdict);
    }

    [Theory]
    [InlineData("b.jsonl")]
    [InlineData("b.edn")]
    public void A_converted_history_keeps_its_lost_write(string name)
    {
        var converted = Path.Combine(_folder, name);
        Says(ExitCode.Linearizable, "", "convert", Write("a.edn", "write 1 | read nil => 1 | read nil"), converted);
        Says(ExitCode.Illegal, "stale", "check", converted);
    }

    [Theory]
    [InlineData("", "the file is empty")]
    [InlineData("[]", "no event of a client")]
    [InlineData("""{"format":"kv-history-1","model":"kv","ops":0}""", "no event of a client")]
    [InlineData("{:process :nemesis, :type :info, :f :start, :value nil}", "no event of a client")]
    [InlineData("{:process 0, :type :invoke, :f :read, :value nil}", "no completed operation")]
    public void A_history_with_nothing_to_judge_gets_no_verdict(string text, string reason)
    {
        var file = Path.Combine(_folder, "a.edn");
        File.WriteAllText(file, text);
        Says(ExitCode.BadInput, reason, "check", file);
        Says(ExitCode.BadInput, reason, "explain", file);
    }

    [Theory]
    [InlineData("cas [nil 1]")]
    [InlineData("txn [[:read 1 nil] [:write 1 1]] | txn [[:read 1 nil]] => [[:read 1 1]]")]
    public void A_meaningful_verdict_has_no_warning_and_no_note(string operations)
    {
        using var output = new StringWriter();
        Assert.Equal(ExitCode.Linearizable, CommandLine.Run(["check", Write("a.edn", operations)], output, output));
        Assert.DoesNotMatch("warning:|note:", output.ToString());
    }

    [Theory]
    [InlineData("k")]
    [InlineData("Key")]
    [InlineData("op/key")]
    public void An_ignored_field_that_looks_like_a_key_gets_a_warning(string field) => Says(
        ExitCode.Linearizable,
        $"warning: the field '{field}' is ignored, so all operations act on one object",
        "check",
        Write("a.edn", $"write 1 :{field} 1 | read nil :{field} 2 => 1 :{field} 2"));

    [Fact]
    public void An_object_that_is_no_event_is_refused_with_its_fields() =>
        HistoryText.Rejects("""{"name":"a","history":[]}""", 1, "without :process; it has \"name\", \"history\"");

    [Fact]
    public void The_evidence_may_be_one_operation()
    {
        Says(ExitCode.Linearizable, "order of 1 operation explains", "check", "--verify", Write("a.edn", "read nil"));
        Says(ExitCode.Illegal, "this operation is impossible", "check", "--verify", Write("b.edn", "read nil => 1"));
    }

    [Fact]
    public void An_output_never_replaces_the_history()
    {
        var file = Write("run/history.edn", "write 1 | read nil => 1");
        var (before, run) = (File.ReadAllText(file), Path.GetDirectoryName(file)!);
        Says(ExitCode.BadInput, "is the history itself", "explain", file, "-o", file);
        Says(ExitCode.BadInput, "is the history itself", "convert", run, Path.Combine(run, ".", "history.edn"));
        if (!OperatingSystem.IsWindows())
        {
            var latest = Directory.CreateSymbolicLink(Path.Combine(_folder, "latest"), "run").FullName;
            Says(ExitCode.BadInput, "is the history itself", "explain", latest, "-o", file);
        }

        Assert.Equal(before, File.ReadAllText(file));
        Says(ExitCode.Linearizable, "", "convert", file, Write("other.edn", "write 2"));
    }

    [Fact]
    public void A_run_without_a_history_is_not_skipped()
    {
        Write("store/etcd/1/history.edn", "write 1");
        var run = Path.GetDirectoryName(Write("store/etcd/2/test.jepsen", "write 1"));
        Says(ExitCode.BadInput, $"{run}: is a directory, and no history.edn", "check", Path.Combine(_folder, "store"));
    }

    [Fact]
    public void An_unknown_model_is_refused() =>
        Says(ExitCode.BadInput, "--model must be one of cas-register, ", "check", "--model", "queue", "a.edn");

    [Fact]
    public void Score_lets_the_registers_of_Knossos_start_as_0()
    {
        Write("a.edn", "read nil => 0");
        var table = Path.Combine(_folder, "expected.tsv");
        File.WriteAllText(table, "file\texpected\na.edn\tlinearizable\n");
        Says(ExitCode.Linearizable, "1 right", "score", table);
        Says(ExitCode.Illegal, "1 wrong", "score", "--initial", "nil", table);
        Write("a.edn", "write 1 | read nil => 1 | read nil");
        Says(ExitCode.Linearizable, "1 right", "score", table);
        Says(ExitCode.Illegal, "1 wrong", "score", "--nil-reads", "check", table);
    }

    [Theory]
    [InlineData("FILE\tExpected\nA b.edn\tLinearizable\n")]
    [InlineData("\"file\"\t\"expected\"\r\n\"A b.edn\"\t\"linearizable\"\r\n")]
    [InlineData("\n file \t expected \n A b.edn \t linearizable \n")]
    public void Score_reads_a_table_with_capitals_quotes_or_blanks(string text)
    {
        Write("A b.edn", "write 1");
        var table = Path.Combine(_folder, "expected.tsv");
        File.WriteAllText(table, text);
        Says(ExitCode.Linearizable, "1 right", "score", table);
    }

    [Fact]
    public void Every_run_in_a_store_folder_is_checked()
    {
        Write("store/etcd/1/history.edn", "write 1 | read nil => 2");
        Write("store/etcd/1/independent/0/history.edn", "enqueue 1");
        var latest = Path.GetDirectoryName(Write("store/etcd/2/history.edn", "write 1 | read nil => 1"))!;
        var store = Path.Combine(_folder, "store");
        Says(ExitCode.Illegal, $"{Path.Combine(latest, "history.edn")}: linearizable", "check", store);
        Says(ExitCode.Linearizable, "linearizable", "explain", latest);
        Says(ExitCode.BadInput, "has 2 histories", "explain", store);
    }

    [Fact]
    public void Generated_lists_are_legal_and_a_shortened_read_is_explained()
    {
        var file = Path.Combine(_folder, "lists.edn");
        Says(0, "", "generate", "--mix", "list-append", "--operations", "2000", "--keys", "5", "--unknown", "5", file);
        Says(ExitCode.Linearizable, "verified: an order", "check", "--verify", file);
        var read = Regex.Matches(File.ReadAllText(file), @"(\[:r \d+ \[\d+)( \d+){20,}\]")[50];
        File.WriteAllText(file, File.ReadAllText(file).Remove(read.Index, read.Length)
            .Insert(read.Index, read.Groups[1].Value + "]"));
        Says(ExitCode.Illegal, $"read [1] from {read.Value.Split(' ')[1]} ", "check", file);
    }

    [Theory]
    [InlineData(20, true)]
    [InlineData(21, false)]
    public void Operations_overlap_on_the_page_only_if_they_do_in_time(int call, bool overlap)
    {
        var (file, page) = (Path.Combine(_folder, "a.jsonl"), Path.Combine(_folder, "a.html"));
        File.WriteAllText(file, $$"""
            {"format":"kv-history-1","model":"kv","ops":2}
            {"c":1,"f":"cas","k":"a","e":null,"v":"1","r":true,"t":[11,20]}
            {"c":2,"f":"cas","k":"a","e":null,"v":"2","r":true,"t":[{{call}},30]}
            """);
        Says(ExitCode.Illegal, "illegal", "explain", file, "-o", page);
        var text = File.ReadAllText(page);
        var boxes = Regex.Matches(text, @"left:(\d+)px;top:\d+px;width:(\d+)px");
        Assert.Equal(overlap, Pixels(0, 1) + Pixels(0, 2) > Pixels(1, 1));
        Assert.DoesNotContain("min-width", text, StringComparison.Ordinal);

        int Pixels(int box, int group) => int.Parse(boxes[box].Groups[group].Value, CultureInfo.InvariantCulture);
    }

    private static void Says(int exitCode, string text, params string[] arguments)
    {
        using var output = new StringWriter();
        var actual = CommandLine.Run(arguments, output, output);
        Assert.Contains(text, output.ToString(), StringComparison.Ordinal);
        Assert.Equal(exitCode, actual);
    }

    private string Write(string name, string operations)
    {
        var path = Path.GetFullPath(Path.Combine(_folder, name));
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, HistoryText.Sequence(operations));
        return path;
    }
}
