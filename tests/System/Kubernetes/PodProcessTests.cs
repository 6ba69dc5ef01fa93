using System.Net;
using System.Text.RegularExpressions;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.Maintenance;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using RaftKv.SystemTests.Documents;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Kubernetes;

/// <summary>The real programs, with the probes and addresses that their manifests give them.</summary>
public sealed partial class PodProcessTests
{
    // A change of the members is refused if a voter that it needs has been silent for some election time-outs.
    private const int ElectionTimeoutMs = 3000;

    [Fact]
    public async Task A_node_is_ready_only_with_a_vote_and_founders_are_listed_until_they_change()
    {
        using var cluster = new LoopbackCluster(2);
        foreach (var member in cluster.Members)
        {
            var flags = member.NodeFlags(cluster.Members);
            await ChildProcess.RunAsync([.. NodeProcess.Program, "init", .. flags]);
            string[] serving = [$"--http-port={member.ClientPort}", $"--election-timeout-ms={ElectionTimeoutMs}"];
            member.Start([.. NodeProcess.Program, "serve", .. serving, .. flags]);
        }

        await RequireVoteAsync(cluster, "deploy/kubernetes/raftkv.yaml", pageOfLearner: "/readyz");

        Assert.Contains($"2  {cluster.Members[1].PeerAddress}", await ClientAsync(cluster, "members", "--if-founders"));
        await ClientAsync(cluster, "member", "remove", "2");
        Assert.Equal("", await ClientAsync(cluster, "members", "--if-founders"));
    }

    [Fact]
    public async Task A_server_of_the_job_queue_passes_its_probe_only_with_a_vote()
    {
        using var cluster = new LoopbackCluster(2);
        var members = cluster.Members.Select((member, index) => $"--Jobs:Members:{index + 1}={member.PeerAddress}");
        foreach (var (index, member) in cluster.Members.Index())
        {
            member.Start(
            [
                "dotnet", SampleRunTests.ProgramOf("samples/Jobs/JobService"), $"--urls=http://{member.ClientAddress}",
                $"--contentRoot={cluster.Directory}", $"--Jobs:Id={index + 1}", "--Jobs:Start=Init",
                $"--Jobs:DataDirectory={member.DataDirectory}", $"--Jobs:ElectionTimeoutMs={ElectionTimeoutMs}",
                .. members,
            ]);
        }

        await RequireVoteAsync(cluster, "samples/Jobs/kubernetes.yaml", pageOfLearner: "/health");
    }

    [Theory]
    [InlineData("::", false, "0.0.0.0")]
    [InlineData("::", true, "::")]
    [InlineData("::1", false, "::1")]
    [InlineData("0.0.0.0", true, "0.0.0.0")]
    public void Only_the_wildcard_of_IPv6_depends_on_the_kernel(string given, bool hasIPv6, string bound) =>
        Assert.Equal(bound, $"{WildcardAddress.Fit(IPAddress.Parse(given), hasIPv6)}");

    private static async Task RequireVoteAsync(LoopbackCluster cluster, string manifest, string pageOfLearner)
    {
        var probe = ReadinessPath().Match(Repository.Read(manifest)).Groups[1].Value;
        var second = cluster.Members[1];
        await Eventually.HoldsAsync("the voter is ready", () => PassesAsync(second, probe));

        await using var clerk = RaftKvClient.Connect(cluster.Members[0].PeerAddress);
        await SettledChange.MakeAsync(clerk, new(MemberChangeKind.Demote, new NodeId(2)), force: false, default);

        await Eventually.EqualsAsync(false, () => PassesAsync(second, probe));
        await Eventually.HoldsAsync("the learner serves", () => PassesAsync(second, pageOfLearner));
        Assert.False(await PassesAsync(second, probe));
    }

    private static async Task<string> ClientAsync(LoopbackCluster cluster, params string[] arguments)
    {
        using var client = new ProgramProcess(
            ["client", $"--endpoints={cluster.Members[0].PeerAddress}", "--timeout=120", .. arguments]);
        Assert.True(await client.ExitCodeAsync() == 0, client.Output);
        return client.Output;
    }

    private static async Task<bool> PassesAsync(LoopbackMember member, string page)
    {
        try
        {
            await member.ReadPageAsync(page);
            return true;
        }
        catch (HttpRequestException) when (!member.Process.HasExited)
        {
            return false;
        }
    }

    [GeneratedRegex("""readinessProbe:.*?path: "?([^",]+)""", RegexOptions.Singleline)]
    private static partial Regex ReadinessPath();
}
