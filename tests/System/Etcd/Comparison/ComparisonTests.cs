using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using RaftKv.Sim.Oracle;
using Xunit;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>A real etcd and a real RaftKv answer generated calls as the model does.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class ComparisonTests(ITestOutputHelper output)
{
    private const int CallsPerSeed = 2500;

    private static readonly Dictionary<string, Action<IMessage>> _wrongFields = new()
    {
        ["count"] = response => (response as RangeResponse)?.Count += 1,
        ["version"] = response => (response as PutResponse)?.PrevKv?.Version += 1,
        ["revision"] = response =>
            (response as TxnResponse)?.Responses.LastOrDefault()?.ResponsePut?.Header.Revision = 1,
        ["memberId"] = response => (response as DeleteRangeResponse)?.Header.MemberId += 1,
        ["modRevision"] = response => (response as WatchResponse)?.Events.LastOrDefault()?.Kv.ModRevision += 1,
    };

    public static TheoryData<string> WrongFields => [.. _wrongFields.Keys];

    /// <summary>RAFTKV_ETCD_SEED is the first seed, and RAFTKV_ETCD_SEEDS their number.</summary>
    [EtcdFact]
    public async Task Etcd_and_RaftKv_answer_as_the_model()
    {
        var seeds = Enumerable.Range(Variable("RAFTKV_ETCD_SEED", 1), Variable("RAFTKV_ETCD_SEEDS", 2));
        var reports = new ConcurrentQueue<string>();

        // etcd replays events only every 100 ms, so a seed mostly waits.
        await Parallel.ForEachAsync(seeds, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (seed, _) =>
        {
            var report = await CompareBothAsync(seed);

            // Now and then, etcd 3.4 does not answer a campaign whose turn has come. That does not depend on the seed.
            if (report is not null && report.Contains("etcd does not answer", StringComparison.Ordinal))
                report = await CompareBothAsync(seed);
            if (report is not null)
                reports.Enqueue($"{report}\nRepeat it with RAFTKV_ETCD_SEED={seed} RAFTKV_ETCD_SEEDS=1.");
        });
        Assert.True(reports.IsEmpty, string.Join("\n\n", reports));
    }

    [Theory]
    [MemberData(nameof(WrongFields))]
    public async Task A_wrong_field_is_reported_with_its_seed_and_call(string field)
    {
        var report = await CompareRaftKvAsync(Differences.Predict, _wrongFields[field]);
        Assert.Matches(
            $"^Seed 2, call \\d+: RaftKv differs from the model.*\n.*Request.*\nexpected.*\nactual.*{field}", report);
    }

    [Fact]
    public async Task A_wrong_code_or_text_of_an_error_is_reported()
    {
        foreach (var (code, text) in new[] { (1, ""), (0, ".") })
        {
            var report = await CompareRaftKvAsync(call => Differences.Predict(call) switch
            {
                { Answer.Error: { } error } step =>
                    step with { Answer = error with { Code = error.Code + code, Text = error.Text + text } },
                var step => step,
            });
            Assert.Matches("\nexpected: error .*\nactual: +error ", report);
        }
    }

    [Fact]
    public void The_page_shows_the_table_of_differences()
    {
        var rows = Repository.Read("docs/reference/etcd-differences.md").Split('\n')
            .SkipWhile(line => line != "| matter | etcd | RaftKv |")
            .Skip(2).TakeWhile(line => line.StartsWith('|'));
        Assert.Equal(string.Join('\n', Differences.Table.Select(row => $"{row}")), string.Join('\n', rows));
    }

    private static async Task<string?> CompareRaftKvAsync(
        Func<Situation, Step?> predict, Action<IMessage>? tamper = null)
    {
        await using var real = new RealServers();
        await using var server = await StartRaftKvAsync(real, predict);
        server.Tamper = tamper;
        return await SeedComparison.RunAsync(seed: 2, CallsPerSeed, server);
    }

    private static async Task<ComparedServer> StartRaftKvAsync(RealServers real, Func<Situation, Step?> predict) =>
        new("RaftKv", await real.StartRaftKvAsync(), predict)
        {
            Watched = Differences.Watched,
            CancelsDeniedWatches = true,
        };

    private async Task<string?> CompareBothAsync(int seed)
    {
        await using var real = new RealServers();
        await using var etcd = new ComparedServer("etcd", await real.StartEtcdAsync(), Etcd34.Predict);
        await using var raftKv = await StartRaftKvAsync(real, Differences.Predict);
        var report = await SeedComparison.RunAsync(seed, CallsPerSeed, etcd, raftKv);
        output.WriteLine($"seed {seed}: etcd answered {etcd.Compared} calls, and RaftKv {raftKv.Compared}");
        if (etcd.Compared < CallsPerSeed * 0.7 || raftKv.Compared < CallsPerSeed * 0.95)
            report ??= $"Seed {seed} leaves out too many calls.";
        return report;
    }

    private static int Variable(string name, int otherwise) => Environment.GetEnvironmentVariable(name) is { } text
        ? int.Parse(text, CultureInfo.InvariantCulture) : otherwise;
}

/// <summary>A test that needs <c>etcd</c>; skipped where that is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class EtcdFactAttribute : FactAttribute
{
    public EtcdFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = RealServers.Missing;
}
