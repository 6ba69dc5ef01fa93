using RaftKv.Rigs;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Kubernetes;

/// <summary>The script <c>rollout</c> with an API server whose URL has a path. A function plays kubectl.</summary>
public sealed class GatewayTests
{
    /// <summary>The pod s-2 is outdated, and the budget refuses its first two evictions.</summary>
    private const string Kubectl = """
        kubectl() {
            case "$*" in
                *-v=6) echo 'url="https://gateway/k8s/c-1/apis/apps/v1/namespaces/n/statefulsets/s"' >&2 ;;
                *updateStrategy*) echo n OnDelete 3 ;;
                *updateRevision*) echo new ;;
                *metadata.uid* | "get --raw $NEEDED/apis/"*) echo the-uid ;;
                "create --raw $NEEDED/api/v1/namespaces/n/pods/s-2/eviction"*)
                    echo >>"$EVICTIONS"
                    (($(wc -l <"$EVICTIONS") > 2)) || { echo no budget >&2; return 1; } ;;
                *--raw*) return 1 ;;
                "get pods"*)
                    printf 's-%s,new,,True,now\n' 0 1
                    (($(wc -l <"$EVICTIONS") > 2)) && echo s-2,new,,True,now || echo s-2,old,,True,now ;;
            esac
        }
        touch "$EVICTIONS"
        source "$0" s
        """;

    [LinuxFact]
    public Task The_script_adds_the_path_for_an_old_kubectl() => RollOutAsync(neededPrefix: "/k8s/c-1");

    [LinuxFact]
    public Task The_script_leaves_the_path_to_a_new_kubectl() => RollOutAsync(neededPrefix: "");

    private static async Task RollOutAsync(string neededPrefix)
    {
        using var directory = new TemporaryDirectory();
        using var script = new ProgramProcess(
            ["env", $"NEEDED={neededPrefix}", $"EVICTIONS={directory.File("evictions")}", "ROLLOUT_SECONDS=30"],
            ["bash", "-c", Kubectl, Path.Combine(Repository.Root, "deploy", "kubernetes", "rollout")]);

        await script.ExitCodeAsync();

        Assert.Equal(
            "waiting to replace s-2: no budget\nreplacing s-2\nall 3 pods of s are up to date and ready\n",
            script.Output);
    }
}
