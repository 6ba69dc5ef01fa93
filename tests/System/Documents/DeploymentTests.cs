using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using RaftKv.Node.Startup;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Documents;

/// <summary>The files in <c>deploy/</c>.</summary>
public sealed partial class DeploymentTests
{
    private static string Manifest => Repository.Read("deploy/kubernetes/raftkv.yaml");

    [PromtoolFact]
    public async Task The_alerts_pass_their_tests()
    {
        var tests = Path.Combine(Repository.Root, "deploy", "prometheus", "raftkv-alerts-test.yml");
        var promtool = await Process.RunAndCaptureTextAsync("promtool", ["test", "rules", tests]);
        Assert.True(promtool.ExitStatus.ExitCode == 0, promtool.StandardOutput + promtool.StandardError);
    }

    [Fact]
    public void Applying_the_manifest_again_lets_no_empty_pod_found_the_cluster() =>
        Assert.DoesNotMatch("FOUND *:|name: FOUND", Manifest);

    [LinuxFact]
    public void A_pod_runs_the_node_that_has_its_address_and_only_a_founder_initializes()
    {
        Assert.Equal("1 init\n1 serve\n", StartPod("raftkv-1", found: "yes"));
        Assert.Equal("1 serve\n", StartPod("raftkv-1", found: ""));
        Assert.Equal("", StartPod("raftkv-3", found: "yes"));
        Assert.Equal("1 serve\n", StartPod("raftkv-1", found: "yes", hasData: true));
    }

    [LinuxFact]
    public void A_later_id_is_a_founder_if_the_leader_or_the_operator_says_so()
    {
        Assert.Equal("4 init\n4 serve --join\n", StartPod("raftkv-2", found: "yes", members: "4  b:1  follower"));
        Assert.Equal("4 init\n4 serve --join\n", StartPod("raftkv-2", found: "1,4,10"));
    }

    [LinuxFact]
    public void A_pod_that_is_added_founds_no_cluster()
    {
        Assert.Equal("10 serve --join\n", StartPod("raftkv-10", found: ""));
        Assert.Equal("4 serve --join\n", StartPod("raftkv-2", found: "1,14,41"));
        Assert.Equal("4 serve --join\n", StartPod("raftkv-2", found: "yes", members: "14  a:1  follower"));
        Assert.Equal("4 serve --join\n", StartPod("raftkv-2", found: "yes", members: ""));
        Assert.Equal("", StartPod("raftkv-2", found: "yes"));
    }

    [Fact]
    public void Every_variable_of_the_manifest_is_an_option()
    {
        var named = Variable().Matches(Manifest).Select(variable => variable.Value).ToArray();
        Assert.Contains($"RAFTKV_{nameof(NodeOptions.ListenAddress)}", named);
        Assert.Empty(named.Except([
            .. NodeOptionsLoader.All.Select(option => $"RAFTKV_{option.Name}"),
            Variables.Endpoints, Variables.ClusterId, Variables.CaFile, Variables.CertFile, Variables.KeyFile,
        ]));
    }

    /// <summary>Returns the commands that a pod runs. Without <paramref name="members"/>, no leader answers.</summary>
    private static string StartPod(string pod, string found, string? members = null, bool hasData = false)
    {
        const string FakeNode = """
            node() {
              case "$*" in
                "client members --if-founders "*) [ "$MEMBERS" != unreachable ] && echo "$MEMBERS" ;;
                *) echo $RAFTKV_Id "$@" ;;
              esac
            }
            """;
        using var volume = new TemporaryDirectory();
        if (hasData)
            Directory.CreateDirectory(volume.File("raftkv"));
        var script = PodScript().Match(Manifest).Groups[1].Value
            .Replace("exec /app/RaftKv.Node", "exec echo $RAFTKV_Id", StringComparison.Ordinal)
            .Replace("/app/RaftKv.Node", "node", StringComparison.Ordinal)
            .Replace("/data/raftkv", $"'{volume.File("raftkv")}'", StringComparison.Ordinal);
        return Process.RunAndCaptureText(new ProcessStartInfo("sh", ["-ec", $"{FakeNode}\n{script}"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment =
            {
                ["POD"] = pod,
                ["FOUND"] = found,
                ["MEMBERS"] = members ?? "unreachable",
                ["RAFTKV_Members__1"] = "raftkv-1.raftkv:7001",
                ["RAFTKV_Members__4"] = "raftkv-2.raftkv:7001",
                ["RAFTKV_Members__10"] = "raftkv-10.raftkv:7001",
            },
        }).StandardOutput;
    }

    [GeneratedRegex("RAFTKV(_[A-Za-z]+)+")]
    private static partial Regex Variable();

    [GeneratedRegex(@"- \|\n(.*?)\n +env:", RegexOptions.Singleline)]
    private static partial Regex PodScript();

    /// <summary>A test that is skipped without promtool.</summary>
    [AttributeUsage(AttributeTargets.Method)]
    private sealed class PromtoolFactAttribute : FactAttribute
    {
        public PromtoolFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
            : base(file, line) =>
            Skip = (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator).Any(directory => File.Exists(Path.Combine(directory, "promtool")))
            ? null
            : "promtool is not installed.";
    }
}
