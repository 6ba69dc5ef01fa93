using System.Diagnostics;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Measures how soon a member of a large store serves: after a restart, and after it has joined while a client writes.
/// </summary>
/// <param name="program">The command that takes etcd's flags.</param>
internal sealed class RecoveryRun(string[] program) : IDisposable
{
    private const int Keys = 100_000;

    /// <summary>A batch has half a megabyte, so the client writes 4 MB/s.</summary>
    private const int BatchesPerSecond = 8;

    /// <summary>Each entry has a batch of keys, and both systems take a snapshot after 10,000 puts.</summary>
    private static readonly string[] _flags =
        ["--quota-backend-bytes", "8000000000", "--snapshot-count", $"{10_000 / NumberedKeys.Batch}"];

    private static readonly ByteString _value = ByteString.CopyFrom(new byte[4000]);
    private static readonly TimeSpan _longestJoin = TimeSpan.FromSeconds(90);

    private readonly LoopbackCluster _servers = new(2);
    private int _puts;
    private long _revision;

    private LoopbackMember First => _servers.Members[0];

    /// <param name="parts">What to measure: restart, join or both.</param>
    public async IAsyncEnumerable<Row> MeasureAsync(string[] parts)
    {
        await StartFirstAsync();
        await FillAsync();
        if (parts.Contains("restart"))
        {
            First.Kill();
            var clock = Stopwatch.StartNew();
            await StartFirstAsync();
            yield return new("ms of a restart with 400 MB", clock.Elapsed.TotalMilliseconds);
            yield return new("ms of CPU for a restart with 400 MB", First.Process.CpuTime.TotalMilliseconds);
        }

        if (parts.Contains("join"))
            yield return new("ms until a new member has 400 MB, under 4 MB/s", await JoinAsync());
    }

    public void Dispose() => _servers.Dispose();

    /// <returns>0 if the member does not serve yet.</returns>
    private static async Task<long> ReadRevisionAsync(LoopbackMember member)
    {
        await Task.Delay(50);
        try
        {
            return (await EtcdServers.StatusAsync(member.ClientAddress)).Header.Revision;
        }
        catch (Exception failure) when (
            failure is HttpRequestException or IOException or GrpcFailure && !member.Process.HasExited)
        {
            return 0;
        }
    }

    private async Task StartFirstAsync()
    {
        First.Start([.. program, .. First.EtcdFlags([First]), .. _flags]);
        await Eventually.HoldsAsync(
            "the member has its data", async () => await ReadRevisionAsync(First) >= Math.Max(1, _revision));
        using var client = new GrpcClient(First.ClientAddress);
        await PutAsync(client);
    }

    /// <summary>Puts all keys, overwrites half of them, and compacts the history.</summary>
    private async Task FillAsync()
    {
        using var client = new GrpcClient(First.ClientAddress);
        while (_puts < Keys + (Keys / 2))
            await PutAsync(client);
        var compaction = new CompactionRequest { Revision = _revision, Physical = true };
        await client.CallAsync("/etcdserverpb.KV/Compact", compaction, CompactionResponse.Parser);
    }

    /// <returns>The milliseconds until a learner is less than a second behind; infinite if it stays behind.</returns>
    private async Task<double> JoinAsync()
    {
        var learner = _servers.Members[1];
        using var client = new GrpcClient(First.ClientAddress);
        var addition = new MemberAddRequest { PeerURLs = { learner.PeerUrl }, IsLearner = true };
        await client.CallAsync("/etcdserverpb.Cluster/MemberAdd", addition, MemberAddResponse.Parser);
        using var ticks = new PeriodicTimer(TimeSpan.FromSeconds(1) / BatchesPerSecond);
        var clock = Stopwatch.StartNew();
        learner.Start([.. program, .. learner.EtcdFlags(_servers.Members, joins: true), .. _flags]);
        var reading = ReadRevisionAsync(learner);
        while (clock.Elapsed < _longestJoin && await ticks.WaitForNextTickAsync())
        {
            await PutAsync(client);
            if (!reading.IsCompleted)
                continue;
            if (_revision - await reading < BatchesPerSecond)
                return clock.Elapsed.TotalMilliseconds;
            reading = ReadRevisionAsync(learner);
        }

        return double.PositiveInfinity;
    }

    private async Task PutAsync(GrpcClient client)
    {
        var puts = NumberedKeys.Puts(_puts % Keys, _value);
        var response = await client.CallAsync("/etcdserverpb.KV/Txn", puts, TxnResponse.Parser);
        _puts += NumberedKeys.Batch;
        _revision = response.Header.Revision;
    }
}
