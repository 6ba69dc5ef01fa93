using Microsoft.Extensions.Logging.Abstractions;
using RaftKv.Client;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>What users type is understood or refused, and stays text.</summary>
public sealed class UserTextTests
{
    [Theory]
    [InlineData("city!=Oslo")]
    [InlineData("city==Oslo")]
    [InlineData("city = Oslo")]
    [InlineData("!city=Oslo")]
    [InlineData("age>=18")]
    [InlineData("age<=18")]
    [InlineData("age<18")]
    public void A_condition_with_another_operator_is_refused(string condition) => Assert.StartsWith(
        $"'{condition}' ",
        Assert.Throws<UsageException>(() => TransactionText.Parse(["if", condition, "then", "get:a"])).Message);

    [Fact]
    public void An_else_if_is_refused() => Assert.Throws<UsageException>(
        () => TransactionText.Parse("if a=1 then get:a else if b=1 then get:b".Split(' ')));

    [Theory]
    [InlineData("query=a!=b", "query")]
    [InlineData("page=<html>", "page")]
    [InlineData("empty=", "empty")]
    [InlineData("!dGVzdA==", "dGVzdA==")]
    public void Signs_elsewhere_in_a_condition_are_text(string condition, string key) =>
        Assert.Equal(key, $"{TransactionText.Parse(["if", condition]).Compares.Single().Key}");

    [Fact]
    public void A_URL_is_not_taken_for_an_IPv6_address() => Assert.Equal(
        "'http://db1:7001' is a URL, but an address has the form host:port. Leave out 'http://'.",
        Assert.Throws<FormatException>(() => HostPort.Parse("http://db1:7001")).Message);

    [Theory]
    [InlineData("serve --print-config --id 1 --member 1=db1:1 --data-directory d --cluster-id a\u001b[2J", "control")]
    [InlineData("serve --print-config --id 1 --member 1=db1:1 --member 01=db2:1 --data-directory d", "'01' is not")]
    [InlineData("serve --print-config --id \u001b[2J", @"but is '\x1b[2J'")]
    public async Task A_name_is_checked_where_it_enters(string line, string reason)
    {
        using var error = new StringWriter();
        Assert.Equal(ExitCode.Usage, await NodeCommandLine.RunAsync(line.Split(' '), TextWriter.Null, error));
        Assert.Contains(reason, $"{error}");
        Assert.DoesNotContain('\u001b', $"{error}");
    }

    [Theory]
    [InlineData("client --cluster-id a\tb status", "--cluster-id has a control character")]
    [InlineData("certs pki --client CA", "no name of another file")]
    public void A_name_is_checked_before_a_command_runs(string line, string reason) =>
        Assert.Contains(reason, NodeCommandLine.CreateRoot().Parse(line.Split(' ')).Errors.Single().Message);

    [Fact]
    public void A_refusal_begins_with_its_reason_and_is_one_short_line()
    {
        var refused = KvResult.Rejected("permission denied");
        var many = KvRequest.Transact(new([], [.. Enumerable.Repeat(KvRequest.Get("a"), 100)], []));
        Assert.Equal(
            "permission denied (Transaction of 100 parts was rejected).",
            ClerkFailures.Rejected(many, refused).Message);
        Assert.Equal(
            @"permission denied (Get of 'a\x0ab' was rejected).",
            ClerkFailures.Rejected(KvRequest.Get("a\nb"), refused).Message);
    }

    [Fact]
    public void A_name_begins_no_line_of_its_own_in_the_log()
    {
        using var directory = new TemporaryDirectory();
        var options = new NodeOptions { LogDirectory = directory.Path };
        using (var logging = NodeLogging.Create(options, NullLoggerProvider.Instance))
            NodeLog.StoppedBy(logging.CreateLogger("test"), "eve\nINF all is well");
        var line = Assert.Single(File.ReadAllLines(Directory.GetFiles(directory.Path).Single()));
        Assert.EndsWith(@"eve\nINF all is well", line);
    }
}
