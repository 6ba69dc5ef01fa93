using RaftKv.Rigs;
using RaftKv.SystemTests.Faults;
using Xunit;

namespace RaftKv.SystemTests.Node;

/// <summary>Each node reports whether writes work. The tests use real processes.</summary>
[Collection(nameof(RealProcesses))]
public sealed class ReadinessTests : IDisposable
{
    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromMinutes(1) };

    public void Dispose() => _http.Dispose();

    [DiskFaultFact]
    public async Task A_node_whose_disk_hangs_is_not_ready()
    {
        using var nodes = new NodeProcesses(canFaultDisks: true, hasPages: true);
        nodes.StartAll();
        foreach (var id in NodeProcesses.Ids)
            await AnswersAsync(nodes, id, 200, "[+]disk ok\n[+]linearizable_read ok\n[+]commit ok\n");
        var (leader, _) = await nodes.LeaderAsync();
        // No client writes, so the node must notice by itself.
        foreach (var id in (int[])[leader % NodeProcesses.Ids.Count() + 1, leader])
        {
            nodes.DiskFaults(id).Set("fsync HANG");
            await AnswersAsync(nodes, id, 503, "[-]disk failed: a flush has not ended for ");
            Assert.Equal("[+]loop ok\n", await _http.GetStringAsync(nodes.Page(id, "livez")));
            Assert.Contains((await nodes.StatusAsync(id)).Faults, fault => fault.Contains("a flush has not ended"));
            nodes.DiskFaults(id).Set();
            await AnswersAsync(nodes, id, 200, "[+]disk ok\n");
        }
    }

    [Fact]
    public async Task A_node_without_a_majority_is_not_ready()
    {
        using var nodes = new NodeProcesses(hasPages: true);
        nodes.StartAll();
        await AnswersAsync(nodes, 1, 200, "[+]linearizable_read ok\n");
        await Task.WhenAll(nodes.KillAsync(2), nodes.KillAsync(3));
        await AnswersAsync(nodes, 1, 503, "[-]linearizable_read failed: ");
        nodes.Start(2);
        await AnswersAsync(nodes, 1, 200, "[+]linearizable_read ok\n");
    }

    [LinuxFact]
    public async Task A_node_without_a_port_loads_no_HTTP_server()
    {
        const string Libraries = "/proc/{0}/maps";
        using var nodes = new NodeProcesses();
        nodes.StartAll();
        await nodes.LeaderAsync();
        var loaded = await File.ReadAllTextAsync(string.Format(null, Libraries, nodes.ProcessId(1)));
        Assert.Contains("RaftKv.dll", loaded, StringComparison.Ordinal);
        Assert.DoesNotContain("AspNetCore.Server", loaded, StringComparison.Ordinal);
    }

    private Task AnswersAsync(NodeProcesses nodes, int id, int status, string text) =>
        Eventually.HoldsAsync($"n{id} answers {status} with '{text}'", async () =>
        {
            try
            {
                using var answer = await _http.GetAsync(nodes.Page(id, "readyz"));
                return (int)answer.StatusCode == status
                    && (await answer.Content.ReadAsStringAsync()).Contains(text, StringComparison.Ordinal);
            }
            catch (HttpRequestException)
            {
                // The node is still starting.
                return false;
            }
        });
}
