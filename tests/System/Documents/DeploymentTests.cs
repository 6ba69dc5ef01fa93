using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftKv.Node.Startup;
using Xunit;

namespace RaftKv.Scenarios.Documents;

/// <summary>The files in <c>deploy/</c>.</summary>
public sealed partial class DeploymentTests
{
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
    public void Applying_the_manifest_again_lets_no_empty_pod_found_the_cluster()
    {
        var manifest = Repository.Read("deploy/kubernetes/raftkv.yaml");
        Assert.Contains("""if [ "$FOUND" = yes ]""", manifest, StringComparison.Ordinal);
        Assert.DoesNotMatch("FOUND *:|name: FOUND", manifest);
    }

    [Fact]
    public void Every_variable_of_the_manifest_is_an_option()
    {
        var named = Variable().Matches(Repository.Read("deploy/kubernetes/raftkv.yaml"))
            .Select(variable => variable.Groups[1].Value).ToArray();
        Assert.Contains(nameof(NodeOptions.ListenAddress), named);
        Assert.Empty(named.Except(NodeOptionsLoader.All.Select(option => option.Name)));
    }

    [GeneratedRegex("RAFTKV_([A-Za-z]+)")]
    private static partial Regex Variable();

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
