using RaftKv.Rigs;
using Xunit;

namespace RaftKv.SystemTests.Kubernetes;

/// <summary>Both StatefulSets and <c>deploy/kubernetes/rollout</c>, under Kubernetes' real controllers.</summary>
public sealed class ManifestTests
{
    [KubernetesFact]
    public async Task Upgrades_failed_rollouts_and_drains_keep_the_majority()
    {
        using var plane = new ControlPlane();
        await plane.StartAsync();
        await AddMachinesAndVolumesAsync(plane);
        var store = new Installation(plane, "raftkv", "deploy/kubernetes/raftkv.yaml");
        var jobs = new Installation(plane, "jobs", "samples/Jobs/kubernetes.yaml");

        await Task.WhenAll(store.UpgradeWhileAPodIsDownAsync(), jobs.UpgradeWhileAPodIsDownAsync());
        await Task.WhenAll(
            store.CorrectABadImageAsync(PlayedKubelets.CrashingImage),
            jobs.CorrectABadImageAsync(PlayedKubelets.UnreadyImage));
        await Task.WhenAll(store.ChangeAnOptionUnderABudgetAsync(), jobs.ReviveAllPodsAsync());
        await store.DrainAsync();
        await jobs.DrainAsync();
    }

    private static async Task AddMachinesAndVolumesAsync(ControlPlane plane)
    {
        foreach (var number in Enumerable.Range(1, 3))
        {
            await plane.CallAsync(HttpMethod.Post, "nodes", $$"""
                { "metadata": { "name": "m{{number}}", "labels": { "kubernetes.io/hostname": "m{{number}}" } },
                  "status": { "capacity": { "cpu": "8", "memory": "32Gi", "pods": "50" } } }
                """);
        }

        foreach (var number in Enumerable.Range(1, 6))
        {
            await plane.CallAsync(HttpMethod.Post, "persistentvolumes", $$"""
                { "metadata": { "name": "v{{number}}" },
                  "spec": { "capacity": { "storage": "1Ti" }, "accessModes": ["ReadWriteOnce"],
                            "csi": { "driver": "network.example", "volumeHandle": "v{{number}}" } } }
                """);
        }
    }

    /// <summary>A StatefulSet in a namespace of the same name. Each procedure ends with three ready pods.</summary>
    private sealed class Installation(ControlPlane plane, string name, string manifest)
    {
        private readonly PlayedKubelets _kubelets = new(plane, name);

        public async Task UpgradeWhileAPodIsDownAsync()
        {
            await KubectlAsync("create", "namespace", name);
            await ApplyAsync($"tests/System/Releases/Manifests-52048eb/{name}.yaml");
            await _kubelets.RunUntilReadyAsync();
            Assert.Empty(await RollOutAsync(error: "must have the update strategy OnDelete"));

            await _kubelets.CrashAsync(1);
            await ApplyAsync(manifest);
            Assert.Equal([1, 3, 2], await RollOutAsync());

            await ApplyAsync(manifest);
            Assert.Empty(await RollOutAsync());
        }

        public async Task CorrectABadImageAsync(string image)
        {
            await SetImageAsync(image);
            await AwaitBudgetAsync(1);
            Assert.Equal([3], await RollOutAsync(error: $": {name}-3."));
            Assert.Empty(await RollOutAsync(error: $": {name}-3."));

            await SetImageAsync("corrected");
            Assert.Equal([3, 2, 1], await RollOutAsync());
            Assert.All(_kubelets.Pods, pod => Assert.Equal("corrected", pod.Image));
        }

        public async Task ChangeAnOptionUnderABudgetAsync()
        {
            await KubectlAsync("patch", "configmap", name, "-p", "data: { RAFTKV_ElectionTimeoutMs: '2000' }");
            await KubectlAsync("patch", "pdb", name, "-p", "spec: { maxUnavailable: 0 }");
            await AwaitBudgetAsync(0);
            Assert.Empty(await RollOutAsync(error: "disruption budget"));

            await KubectlAsync("patch", "pdb", name, "-p", "spec: { maxUnavailable: 1 }");
            Assert.Equal([3, 2, 1], await RollOutAsync());
        }

        public async Task ReviveAllPodsAsync()
        {
            await _kubelets.CrashAsync(1, 2, 3);
            await SetImageAsync("revived");
            Assert.Equal([3, 2, 1], await RollOutAsync());
        }

        public async Task DrainAsync()
        {
            var evicted = _kubelets.Pods[0];
            await AwaitBudgetAsync(1);
            var draining = KubectlAsync("drain", evicted.Machine!, $"--pod-selector=app={name}");
            await _kubelets.RunUntilAsync("the scheduler has seen the new pod", () => _kubelets.Pods.Any(
                pod => pod.Name == evicted.Name && pod.Uid != evicted.Uid && (pod.IsUnschedulable || pod.IsReady)));
            await draining;

            await KubectlAsync("uncordon", evicted.Machine!);
            await _kubelets.RunUntilReadyAsync();
            Assert.Distinct(_kubelets.Pods.Select(pod => pod.Machine));
        }

        /// <summary>Runs the script, which must end with this error or without one.</summary>
        /// <returns>The numbers of the pods that were stopped meanwhile.</returns>
        private async Task<List<int>> RollOutAsync(string? error = null)
        {
            _kubelets.Stopped.Clear();
            var path = Path.Combine(Repository.Root, "deploy", "kubernetes", "rollout");
            using var script = plane.Start($"ROLLOUT_SECONDS={(error is null ? 150 : 3)}", path, name, "-n", name);
            await _kubelets.RunUntilAsync("the script ends", () => script.HasExited);
            await script.WaitForExitAsync();
            await _kubelets.RunUntilAsync("no pod is missing", () => _kubelets.Pods.Count(pod => !pod.IsDeleted) == 3);

            var output = string.Join('\n', script.Lines);
            Assert.True(output.Contains(error ?? "up to date and ready", StringComparison.Ordinal), output);
            Assert.Equal(error is null ? 0 : 1, script.ExitCode);
            return _kubelets.Stopped;
        }

        private Task AwaitBudgetAsync(int evictions) =>
            KubectlAsync("wait", $"pdb/{name}", $"--for=jsonpath={{.status.disruptionsAllowed}}={evictions}");

        private Task ApplyAsync(string file) => KubectlAsync("apply", "-f", Path.Combine(Repository.Root, file));

        private Task SetImageAsync(string image) => KubectlAsync("set", "image", $"statefulset/{name}", $"*={image}");

        private Task KubectlAsync(params string[] arguments) => plane.KubectlAsync(["-n", name, .. arguments]);
    }
}
