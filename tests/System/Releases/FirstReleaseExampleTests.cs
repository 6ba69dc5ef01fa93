using System.Diagnostics;
using RaftKv.Client;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Releases;

/// <summary>The 12 programs on the pages of 34dd2e9 compile and run with today's packages.</summary>
public sealed class FirstReleaseExampleTests(FirstReleaseExamples examples, LocalNode node)
    : IClassFixture<FirstReleaseExamples>, IClassFixture<LocalNode>
{
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(3);

    [Theory]
    [InlineData("simulation", "200 seeds passed\n")]
    [InlineData("sim", "slept for 1.00:00:00\n")]
    [InlineData("library", "hello\n")]
    [InlineData("checker1", "Illegal\n")]
    [InlineData("checker2", "Illegal\n.*client 1 added 1 to visits .*client 2 read 0 from visits .*\n")]
    [InlineData("machines1", """
        LockResult { Done = True, Owner = alice, Counter = 0 }
        LockResult { Done = False, Owner = alice, Counter = 0 }
        LockResult { Done = False, Owner = alice, Counter = 0 }
        LockResult { Done = True, Owner = , Counter = 0 }
        LockResult { Done = True, Owner = , Counter = 5 }

        """)]
    [InlineData("readme", "hello, world at revision \\d+\nOk\n")]
    [InlineData("client1", "hello, world\n")]
    [InlineData("client2", "")]
    [InlineData("client3", "taken at \\d+\nuser/eve\nTrue\nalice left\n\n")]
    public async Task An_example_prints_what_it_did_in_its_release(string name, string pattern)
    {
        await node.Clerk.PutAsync("user/eve", "");
        using var example = examples.Start(name, node.Address);
        Assert.Matches($@"\A{pattern}\z", await EndAsync(example));
    }

    [Fact]
    public async Task The_example_of_a_node_serves_a_client_until_Enter()
    {
        var address = $"127.0.0.1:{LoopbackPorts.First(1)}";
        using var example = examples.Start("node", address);
        try
        {
            Assert.Equal("Enter stops it", await example.StandardOutput.ReadLineAsync().WaitAsync(_limit));
            await using var clerk = RaftKvClient.Connect(address);
            await clerk.PutAsync("greeting", "hello");
            Assert.Equal("hello", await clerk.GetStringAsync("greeting"));
        }
        finally
        {
            await EndAsync(example);
        }
    }

    [Fact]
    public async Task Three_processes_of_the_example_of_a_counter_apply_a_command()
    {
        var port = LoopbackPorts.First(4);
        Process[] servers = [.. Enumerable.Range(1, 3).Select(id => examples.Start("machines2", "", port, $"{id}"))];
        try
        {
            var next = 0;
            await Eventually.HoldsAsync("a server applies a command", async () =>
            {
                var server = servers[next++ % servers.Length];
                await server.StandardInput.WriteLineAsync();
                var outcome = await server.StandardOutput.ReadLineAsync().WaitAsync(_limit);
                return outcome!.Contains("= Applied, Result = ", StringComparison.Ordinal);
            });
        }
        finally
        {
            await Task.WhenAll(servers.Select(EndAsync));
            Array.ForEach(servers, server => server.Dispose());
        }
    }

    /// <summary>Ends the input of an example and waits until it ends without an error.</summary>
    /// <returns>The rest of its output.</returns>
    private static async Task<string> EndAsync(Process example)
    {
        try
        {
            example.StandardInput.Close();
            var (output, errors) = (example.StandardOutput.ReadToEndAsync(), example.StandardError.ReadToEndAsync());
            await example.WaitForExitAsync().WaitAsync(_limit);
            Assert.Equal((0, ""), (example.ExitCode, await errors));
            return (await output).ReplaceLineEndings("\n");
        }
        finally
        {
            example.Kill();
        }
    }
}
