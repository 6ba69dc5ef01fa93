using System.Globalization;
using System.Text.Json.Nodes;
using Xunit;

namespace RaftKv.SystemTests.Kubernetes;

/// <summary>
/// Reports the three pods of a namespace as their kubelets would, but runs no container. A pod runs unless its image
/// crashes, and is ready while a majority runs. No running pod may be stopped if the majority needs it.
/// </summary>
internal sealed class PlayedKubelets(ControlPlane plane, string space)
{
    public const string CrashingImage = "crashes";
    public const string UnreadyImage = "never-ready";
    private const int Majority = 2;

    private readonly HashSet<string> _crashed = [];

    public IReadOnlyList<Pod> Pods { get; private set; } = [];

    /// <summary>The numbers of the pods that were stopped, in their order.</summary>
    public List<int> Stopped { get; } = [];

    /// <summary>Lets pods crash until they are replaced.</summary>
    public Task CrashAsync(params int[] numbers)
    {
        _crashed.UnionWith(Pods.Where(pod => numbers.Contains(pod.Number)).Select(pod => pod.Uid));
        return ReportAsync();
    }

    public Task RunUntilReadyAsync() => RunUntilAsync("all pods are ready", () => Pods.Count(pod => pod.IsReady) == 3);

    public Task RunUntilAsync(string what, Func<bool> condition) => Eventually.HoldsAsync(what, async () =>
    {
        await Task.Delay(200);
        await ReportAsync();
        return condition();
    });

    private async Task ReportAsync()
    {
        var list = await plane.CallAsync(HttpMethod.Get, $"namespaces/{space}/pods");
        Pods = [.. list["items"]!.AsArray().Select(item => new Pod(item!))];
        var hasMajority = Pods.Count(pod => Runs(pod) && !pod.IsDeleted) >= Majority;
        foreach (var pod in Pods.Where(pod => pod.Machine is not null))
        {
            var path = $"namespaces/{space}/pods/{pod.Name}";
            var isReady = Runs(pod) && hasMajority && pod.Image != UnreadyImage;
            if (pod.IsDeleted)
            {
                Assert.True(hasMajority || !Runs(pod), $"{pod.Name} is stopped, but the majority needs it.");
                Stopped.Add(pod.Number);
                await plane.CallAsync(HttpMethod.Delete, $"{path}?gracePeriodSeconds=0");
            }
            else if (pod.IsPending || pod.IsReady != isReady || pod.IsRunning != Runs(pod))
            {
                await plane.CallAsync(HttpMethod.Patch, $"{path}/status", StatusOf(pod, isReady));
            }
        }
    }

    private bool Runs(Pod pod) => pod.Machine is not null && pod.Image != CrashingImage && !_crashed.Contains(pod.Uid);

    private string StatusOf(Pod pod, bool isReady)
    {
        var state = Runs(pod)
            ? """{ "running": { "startedAt": "2020-01-01T00:00:00Z" } }"""
            : """{ "waiting": { "reason": "CrashLoopBackOff" } }""";
        return $$"""
            { "status": {
                "phase": "Running",
                "conditions": [{ "type": "Ready", "status": "{{isReady}}" }],
                "containerStatuses": [{ "name": "{{pod.Container}}", "state": {{state}} }] } }
            """;
    }

    /// <summary>A pod as the API server describes it.</summary>
    internal sealed class Pod(JsonNode json)
    {
        public string Name => $"{json["metadata"]!["name"]}";

        public int Number => int.Parse(Name.Split('-')[^1], CultureInfo.InvariantCulture);

        public string Uid => $"{json["metadata"]!["uid"]}";

        public string? Machine => (string?)json["spec"]!["nodeName"];

        public string Container => $"{json["spec"]!["containers"]![0]!["name"]}";

        public string Image => $"{json["spec"]!["containers"]![0]!["image"]}";

        public bool IsDeleted => json["metadata"]!["deletionTimestamp"] is not null;

        public bool IsPending => $"{json["status"]!["phase"]}" == "Pending";

        public bool IsRunning => json["status"]!["containerStatuses"]?[0]!["state"]!["running"] is not null;

        public bool IsReady => !IsDeleted && Has("Ready", "True");

        public bool IsUnschedulable => Has("PodScheduled", "False");

        private bool Has(string type, string status) => (json["status"]!["conditions"]?.AsArray() ?? [])
            .Any(condition => $"{condition!["type"]}" == type && $"{condition["status"]}" == status);
    }
}
