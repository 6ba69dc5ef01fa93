using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftKv.Node.Startup;
using RaftKv.Scenarios.Node;
using Xunit;

namespace RaftKv.Scenarios.Documents;

/// <summary>The files in <c>deploy/</c>.</summary>
public sealed partial class DeploymentTests
{
    private static string Manifest => Repository.Read("deploy/kubernetes/raftkv.yaml");

    [PromtoolFact]
    public async Task The_alerts_pass_their_tests()
    {
        var tests = Path.Combine(Repository.Root, "deploy", "prometheus", "raftkv-alerts-test.yml");
        using var promtool = Process.Start(new ProcessStartInfo("promtool", ["test", "rules", tests])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var output = await Task.WhenAll(
            promtool.StandardOutput.ReadToEndAsync(), promtool.StandardError.ReadToEndAsync());
        await promtool.WaitForExitAsync();
        Assert.True(promtool.ExitCode == 0, string.Concat(output));
    }

    [Fact]
    public void Applying_the_manifest_again_lets_no_empty_pod_found_the_cluster() =>
        Assert.DoesNotMatch("FOUND *:|name: FOUND", Manifest);

    [LinuxFact]
    public void A_pod_runs_the_node_that_has_its_address_and_only_a_founder_initializes()
    {
        using var volume = new TemporaryDirectory();
        Assert.Equal("1 init\n1 serve\n", Start("raftkv-1", found: "yes"));
        Assert.Equal("1 serve\n", Start("raftkv-1", found: ""));
        Assert.Equal("4 serve --join\n", Start("raftkv-2", found: "yes"));
        Assert.Equal("", Start("raftkv-3", found: "yes"));
        Directory.CreateDirectory(volume.File("raftkv"));
        Assert.Equal("1 serve\n", Start("raftkv-1", found: "yes"));

        string Start(string pod, string found)
        {
            var script = PodScript().Match(Manifest).Groups[1].Value
                .Replace("/app/RaftKv.Node", "echo $RAFTKV_Id", StringComparison.Ordinal)
                .Replace("/data/raftkv", $"'{volume.File("raftkv")}'", StringComparison.Ordinal);
            using var shell = Process.Start(new ProcessStartInfo("sh", ["-ec", script])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                Environment =
                {
                    ["POD"] = pod,
                    ["FOUND"] = found,
                    ["RAFTKV_Members__1"] = "raftkv-1.raftkv:7001",
                    ["RAFTKV_Members__4"] = "raftkv-2.raftkv:7001",
                    ["RAFTKV_Members__10"] = "raftkv-10.raftkv:7001",
                },
            })!;
            return shell.StandardOutput.ReadToEnd();
        }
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

    [GeneratedRegex("RAFTKV(_[A-Za-z]+)+")]
    private static partial Regex Variable();

    [GeneratedRegex(@"- \|\n(.*?)\n +env:", RegexOptions.Singleline)]
    private static partial Regex PodScript();

    /// <summary>A test that is skipped without promtool.</summary>
    [AttributeUsage(AttributeTargets.Method)]
    private sealed class PromtoolFactAttribute : FactAttribute
    {
        public PromtoolFactAttribute() => Skip = (Environment.GetEnvironmentVariable("PATH") ?? "")
            .Split(Path.PathSeparator).Any(directory => File.Exists(Path.Combine(directory, "promtool")))
            ? null
            : "promtool is not installed.";
    }
}
