using System.Net;
using System.Net.Sockets;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Node;

/// <summary>A mistaken flag or command gets advice, and other words with dashes stay data.</summary>
[Collection(nameof(RealProcesses))]
public sealed class WrongUsageTests
{
    /// <summary>A command that runs ends at this address, before it connects.</summary>
    private const string Client = "client --endpoints nonsense ";

    [Theory]
    [InlineData("put cfg --value-fle=x.txt", "is not an option of `client put`. Did you mean --value-file?")]
    [InlineData("append cfg -value-file=x.txt", "Did you mean --value-file?")]
    [InlineData("cas k --absent --expct=1", "Did you mean --expect?")]
    [InlineData("scan --prefix=gr", "Give PREFIX without a flag.")]
    [InlineData("put k --value=1", "Give VALUE without a flag.")]
    [InlineData("put --ignore-lease 5", "--ignore-lease is not an option of `client put`. It is a flag of etcdctl")]
    [InlineData("get --prefix gr", "--prefix is not an option of `client get`. It is a flag of etcdctl")]
    [InlineData("delete --prev-kv", "It is a flag of etcdctl")]
    [InlineData("scan --write-out=json", "It is a flag of etcdctl")]
    [InlineData("put --prev-kv -- --prev-kv", "It is a flag of etcdctl")]
    public async Task A_word_that_is_meant_as_a_flag_is_not_taken_for_data(string line, string advice)
    {
        var error = await RefusedAsync(Client + line);
        Assert.Contains(advice, error);
        Assert.Contains("If it is data, put `--` before it", error);
    }

    [Theory]
    [InlineData("put k -5")]
    [InlineData("put k -----BEGIN")]
    [InlineData("put k ---")]
    [InlineData("put k --verbose")]
    [InlineData("put k --debug")]
    [InlineData("put k --owner=root")]
    [InlineData("put k --color=auto")]
    [InlineData("put k -group")]
    [InlineData("put k --prefix")]
    [InlineData("put k --\tdata")]
    [InlineData("put -- --lease --value-fle=x.txt")]
    [InlineData("put k -- --lease")]
    [InlineData("cas k v --expect --value-fle")]
    [InlineData("cas k --expect --value -- --value")]
    public async Task Other_words_with_dashes_are_data(string line) =>
        Assert.Contains("--endpoints: 'nonsense'", await RefusedAsync(Client + line));

    [Theory]
    [InlineData("client del k", "'del'")]
    [InlineData("status", "'status'")]
    [InlineData("clint", "Did you mean client?")]
    [InlineData("serve --htp-port 1", "Did you mean --http-port?")]
    [InlineData("serve --max-session 5", "'--max-session'")]
    [InlineData(Client + "--owner root user list", "'--owner'")]
    public async Task An_unknown_word_is_named(string line, string word) =>
        Assert.Contains(word, await RefusedAsync(line));

    [Theory]
    [InlineData("get k", 3)]
    [InlineData("cas k v --absent", 3)]
    [InlineData("txn then put:k=v", 3)]
    [InlineData("put k v", 1)]
    public async Task No_answer_is_not_taken_for_the_answer_no(string line, int exitCode)
    {
        using var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var words = $"client --endpoints 127.0.0.1:{((IPEndPoint)closed.LocalEndPoint!).Port} --timeout 1 {line}";

        Assert.Equal(exitCode, await NodeCommandLine.RunAsync(words.Split(' '), TextWriter.Null, TextWriter.Null));
    }

    private static async Task<string> RefusedAsync(string line)
    {
        using var error = new StringWriter();
        Assert.Equal(ExitCode.Usage, await NodeCommandLine.RunAsync(line.Split(' '), TextWriter.Null, error));
        return $"{error}";
    }
}
