using Xunit;

namespace RaftKv.Linearizability.Tests.Formats;

/// <summary>Every event, field and value has the right meaning, is reported as left out, or is refused.</summary>
public sealed class MeaningTests
{
    [Theory]
    [InlineData("1", "\"1\"", false)]
    [InlineData(":a", "\":a\"", false)]
    [InlineData(":a", "a", false)]
    [InlineData("true", "\"true\"", false)]
    [InlineData("1", "1.0", false)]
    [InlineData("1.0", "1.0M", false)]
    [InlineData("9007199254740993", "9007199254740992", false)]
    [InlineData("[1 2 3]", "#{1 2 3}", false)]
    [InlineData("[1 2 3]", "[3 2 1]", false)]
    [InlineData("[1 2 3]", "\"[1 2 3]\"", false)]
    [InlineData("#a \"x\"", "\"x\"", false)]
    [InlineData("#a 1", "#b 1", false)]
    [InlineData("1", "+1N", true)]
    [InlineData("0", "-0", true)]
    [InlineData("1.50", "15e-1", true)]
    [InlineData("[1 2 3]", "(1, 2, 3)", true)]
    [InlineData("#{1 2 3}", "#{3 1 2}", true)]
    [InlineData("{:a 1 :b 2}", "{:b 2, :a 1}", true)]
    [InlineData("\"é\"", "\"\\u00e9\"", true)]
    [InlineData("#inst \"2020-01-01T01:00:00+01:00\"", "#inst \"2020-01-01T00:00:00Z\"", true)]
    public void Values_and_keys_are_equal_as_in_EDN(string one, string other, bool areEqual)
    {
        Assert.Equal(areEqual, IsLegal($"write {one} | read nil => {other}"));
        Assert.Equal(areEqual, IsLegal($"write [{one} 5] | read [{other} nil] => [{other} 5]"));
    }

    [Theory]
    [InlineData("1", "\"1\"", Verdict.Illegal)]
    [InlineData("100", "1.0e2", Verdict.Linearizable)]
    [InlineData("0.1", "0.10000000000000000001", Verdict.Illegal)]
    [InlineData("\"/\"", "\"\\/\"", Verdict.Linearizable)]
    [InlineData("""{"a":1,"b":2}""", """{"b":2,"a":1}""", Verdict.Linearizable)]
    public void Values_are_equal_as_in_JSON(string one, string other, Verdict expected) =>
        Assert.Equal(expected, HistoryText.Check($$"""
            {"process":0,"type":"invoke","f":"write","value":{{one}} }
            {"process":"0","type":"ok","f":"write","value":{{one}} }
            {"process":0,"type":"invoke","f":"read"}
            {"process":0,"type":"ok","f":"read","value":{{other}} }
            """));

    [Theory]
    [InlineData("read nil => 0", "cas-register", false)]
    [InlineData("cas [nil 4] | write nil | cas [nil 5]", "cas-register", true)]
    [InlineData("write [1 5] | read [2 nil] => [2 5]", "independent cas-register", false)]
    [InlineData("acquire [1 nil] | acquire [2 nil]", "independent mutex", true)]
    [InlineData("txn [[:w 1 5] [:r 2 nil]] | txn [[:r 1 nil]]", "multi-register", false)]
    [InlineData("write [[:w 1 5]] | read [[:r 1 nil]] => [[:r 1 5]]", "multi-register", true)]
    [InlineData("txn [7 [[:w 1 5]]] | txn [8 [[:r 1 nil]]]", "independent multi-register", true)]
    [InlineData("txn [7 [[:append 1 5]]] | txn [7 [[:r 1 nil]]]", "independent list-append", false)]
    [InlineData("txn [[:append 1 1] [:append 1 2]] | txn [[:r 1 nil]] => [[:r 1 [12]]]", "list-append", false)]
    [InlineData("add 1 | add 2 | read nil => [2 1]", "set", true)]
    [InlineData("add 1 | read nil => [1 1]", "set", false)]
    [InlineData("add [7 1] | read [8 nil] => [8 #{}]", "independent set", true)]
    [InlineData("add 1 | add -3 | read nil => -2", "counter", true)]
    [InlineData("write [nil 3] => [1 3] | read [nil nil] => [2 3]", "versioned-register", false)]
    public void The_operations_tell_the_model(string operations, string model, bool isLegal)
    {
        Assert.Equal(model, HistoryText.Read(HistoryText.Sequence(operations), new()).Title);
        Assert.Equal(isLegal, IsLegal(operations));
    }

    [Theory]
    [InlineData("write 007", 1, "007 is not a number of EDN")]
    [InlineData("write ##NaN", 1, "cannot be compared")]
    [InlineData("write 1 => 2", 2, "different operation than the call on line 1")]
    [InlineData("write [1 2] | read nil => [1 2]", 3, "choose a model with --model")]
    [InlineData("read [1 nil] => 2", 2, "must be a pair")]
    [InlineData("add 1 | read nil", 3, "choose one with --model")]
    [InlineData("add 1 | read nil => 1 | read nil => [1]", 6, "must be a whole number")]
    [InlineData("read nil => 1 | transfer 5", 3, "a bank with the operations :read :transfer is not supported")]
    [InlineData("txn [[:append 1 2] [:w 2 3]]", 1, ":w is not supported by the model list-append")]
    public void What_has_no_clear_meaning_is_refused(string operations, int line, string reason)
    {
        var malformed = Assert.Throws<MalformedHistoryException>(() => IsLegal(operations));
        Assert.Equal(line, malformed.Line);
        Assert.Contains(reason, malformed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_model_and_the_initial_value_can_be_chosen()
    {
        Assert.True(IsLegal("write [1 2] | read nil => [1 2]", new() { Model = "register" }));
        Assert.False(IsLegal("add 1 | read nil", new() { Model = "set" }));
        Assert.True(IsLegal("read nil => 0", new() { Initial = "0" }));
        Assert.True(IsLegal("add 1 | read nil => 8", new() { Initial = "7" }));
        Assert.Throws<MalformedHistoryException>(() => IsLegal("add 1 | read nil => [1]", new() { Initial = "7" }));
        Assert.Throws<MalformedHistoryException>(() => IsLegal("write 1", new() { Model = "mutex" }));
        Assert.Throws<ArgumentException>(() => IsLegal("write 1", new() { Model = "queue" }));
    }

    [Fact]
    public void Clients_may_have_names_and_keys()
    {
        var history = HistoryText.Read(
            """
            {:process "c1", :type :invoke, :f :write, :key "a", :value 1}
            {:process 0, :type :invoke, :f :write, :key "b", :value 2}
            {:process 0, :type :ok, :f :write, :key "b", :value 2}
            {:process "c1", :type :ok, :f :write, :key "a", :value 1}
            {:process :c2, :type :invoke, :f :read, :key "a"}
            {:process :c2, :type :ok, :f :read, :key "a", :value 2}
            """,
            new());
        var explanation = Checker.Explain(history.Model, history.Operations);
        Assert.StartsWith("client c2 read \"2\" from a ", explanation!.Sentence, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{:process 1, :type :ok, :f :write, :key 2, :value 1}", "different operation")]
    [InlineData("{:process 1, :type :fail, :f :read, :key 1}", "different operation")]
    [InlineData("{:process 2, :type :invoke, :f :read}", "without :key, but other events have one")]
    public void Keys_and_functions_must_fit(string second, string reason) =>
        HistoryText.Rejects("{:process 1, :type :invoke, :f :write, :key 1, :value 1}\n" + second, 2, reason);

    [Fact]
    public void A_get_of_nil_says_that_the_key_is_absent() => Assert.Equal(Verdict.Illegal, HistoryText.Check("""
        {:process 0, :type :invoke, :f :put, :key "a", :value "1"}
        {:process 0, :type :ok, :f :put, :key "a", :value "1"}
        {:process 0, :type :invoke, :f :get, :key "a", :value nil}
        {:process 0, :type :ok, :f :get, :key "a", :value nil}
        """));

    [Fact]
    public void What_is_left_out_is_counted()
    {
        var history = HistoryText.Read(
            """
            {:process :nemesis, :type :info, :f :kill}
            {:process :monitor, :type :info, :f :stats}
            {:process 0, :type :invoke, :f :write, :value 1, :node "n1", :time 5}
            {:process 0, :type :fail, :f :write, :value 1, :time 9}
            {:process 0, :type :invoke, :f :read, :value nil, :time 8}
            {:process 0, :type :ok, :f :read, :value 2, :time 10}
            """,
            new());
        Assert.Equal(
            [
                "initial value: nil",
                "left out 4 of the events: 1 of the nemesis, 1 of named processes that call nothing, "
                    + "2 of operations that failed",
                "ignored fields: node",
            ],
            history.Notes);
        Assert.Contains("line 5 has an earlier :time", Assert.Single(history.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void A_history_without_clients_gets_a_warning() => Assert.Equal(
        ["the history has no event of a client, so the verdict says nothing"], HistoryText.Read("[]", new()).Warnings);

    private static bool IsLegal(string operations, HistoryOptions? options = null) =>
        HistoryText.Check(HistoryText.Read(HistoryText.Sequence(operations), options ?? new())).Verdict
            == Verdict.Linearizable;
}
