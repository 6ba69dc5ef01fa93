using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftKv.Node.Commands;
using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>The real <c>etcdctl</c> against three processes.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed partial class EtcdctlTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly int _port = LoopbackPorts.First(6);

    private string All => string.Join(',', Enumerable.Range(0, 3).Select(Endpoint));

    public void Dispose() => _directory.Dispose();

    [EtcdctlFact]
    public async Task A_session_goes_as_with_etcd()
    {
        using var cluster = await LaunchAsync();
        var ids = new Dictionary<string, string>();
        var turn = 0;
        foreach (var (command, input, expected) in Session())
        {
            var arguments = Words().Matches(Replace(command, ids)).Select(word => word.Value.Trim('"')).ToArray();
            var output = await Etcdctl.RunAsync(Endpoint(turn++ % 3), input, arguments);
            Learn(expected, output, ids);
            Assert.Equal($"$ {command}\n{Replace(expected, ids)}", $"$ {command}\n{output.TrimEnd('\n')}");
        }
    }

    [EtcdctlFact]
    public async Task Watches_and_locks_survive_the_death_of_a_leader()
    {
        using var cluster = await LaunchAsync();
        using var holder = new Etcdctl(All, "", "lock", "mutex");
        await holder.PrintsAsync("mutex/");
        using var watch = new Etcdctl(All, "", "watch", "--prefix", "n", "--rev", "1");
        using var waiter = new Etcdctl(All, "", "lock", "mutex");
        var expected = new StringBuilder();
        var killed = "";
        for (var i = 0; i < 30; i++)
        {
            if (i == 10)
                await ControlAsync("kill", killed = Leader(cluster));
            if (i == 20)
                await ControlAsync("restart", killed);
            await Eventually.HoldsAsync(
                "a write succeeds", async () => await Etcdctl.RunAsync(All, "", "put", $"n{i}", "x") == "OK\n");
            expected.Append(CultureInfo.InvariantCulture, $"PUT\nn{i}\nx\n");
        }

        await watch.PrintsAsync("n29\nx\n");
        // A write without an answer may have been made twice, each time with its own revision.
        Assert.Equal(expected.ToString(), Repeated().Replace(watch.Output, "$1"));
        Assert.Equal("", waiter.Output);
        holder.Kill();
        Assert.Equal("", waiter.Output);
        await Etcdctl.RunAsync(All, "", "del", holder.Output.Trim());
        await waiter.PrintsAsync("mutex/");
    }

    private string Leader(ProgramProcess cluster) =>
        Endpoint(Regex.Matches(cluster.Output, @"n(\d) is Leader in term \d+").Last().Groups[1].Value[0] - '1');

    private async Task ControlAsync(string verb, string endpoint)
    {
        var error = new StringWriter();
        var exitCode = await NodeCommandLine.RunAsync(
            ["cluster", verb, endpoint, "--data", _directory.Path], TextWriter.Null, error);
        Assert.Equal((0, ""), (exitCode, error.ToString()));
    }

    /// <summary>The commands of the session with their input and output.</summary>
    private static IEnumerable<(string Command, string Input, string Output)> Session()
    {
        var text = Repository.Read("tests/System/Etcd/etcdctl.txt");
        foreach (var part in Comment().Replace(text, "").Split("\n$ ").Skip(1))
        {
            var lines = part.TrimEnd('\n').Split('\n');
            var input = lines.Skip(1).TakeWhile(line => line.StartsWith('<')).ToArray();
            yield return (
                lines[0],
                string.Concat(input.Select(line => line[1..].TrimStart(' ') + "\n")),
                string.Join('\n', lines.Skip(1 + input.Length)));
        }
    }

    private static string Replace(string text, Dictionary<string, string> ids) =>
        Name().Replace(text, name => ids.GetValueOrDefault(name.Value, name.Value));

    /// <summary>Finds the ids for names that occur for the first time.</summary>
    private static void Learn(string expected, string output, Dictionary<string, string> ids)
    {
        if (Name().Match(expected) is { Success: true } name && !ids.ContainsKey(name.Value)
            && HexadecimalId().Match(output) is { Success: true } id)
            ids[name.Value] = id.Value;
    }

    private string Endpoint(int node) => $"127.0.0.1:{_port + 3 + node}";

    private async Task<ProgramProcess> LaunchAsync()
    {
        var cluster = new ProgramProcess(
            "cluster", "--data", _directory.Path, "--port", $"{_port}", "--etcd-port", $"{_port + 3}");
        await cluster.PrintsAsync("ready after");
        return cluster;
    }

    [GeneratedRegex("^#.*\n", RegexOptions.Multiline)]
    private static partial Regex Comment();

    [GeneratedRegex(@"""[^""]*""|\S+")]
    private static partial Regex Words();

    [GeneratedRegex(@"\{\w+\}")]
    private static partial Regex Name();

    [GeneratedRegex("[0-9a-f]{16}")]
    private static partial Regex HexadecimalId();

    [GeneratedRegex(@"(PUT\nn\d+\nx\n)\1+")]
    private static partial Regex Repeated();
}
