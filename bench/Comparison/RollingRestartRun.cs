using System.Diagnostics;
using System.Runtime.InteropServices;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Restarts the three members of a large store in turn while a client writes, the leader last. Each step waits until
/// its member is current, as an upgrade does.
/// </summary>
/// <param name="program">The command that takes etcd's flags.</param>
internal sealed class RollingRestartRun(string[] program) : IDisposable
{
    private const int Keys = 100_000;

    /// <summary>A batch has half a megabyte, so the client writes 4 MB/s.</summary>
    private const int BatchesPerSecond = 8;

    /// <summary>
    /// Each entry has a batch of keys, and both systems take a snapshot after 10,000 puts. etcd keeps 5,000 entries
    /// after each snapshot, so its members need none from their leader.
    /// </summary>
    private static readonly string[] _flags =
        ["--quota-backend-bytes", "8000000000", "--snapshot-count", $"{10_000 / NumberedKeys.Batch}"];

    private static readonly ByteString _value = ByteString.CopyFrom(new byte[4000]);

    private readonly LoopbackCluster _servers = new(3);
    private volatile LoopbackMember? _away;
    private int _puts;
    private long _revision;

    public async IAsyncEnumerable<Row> MeasureAsync()
    {
        Array.ForEach(_servers.Members, Start);
        await _servers.FindLeaderAsync();
        await Eventually.HoldsAsync("the store is filled", FillAsync);
        foreach (var member in _servers.Members)
            await WaitUntilCurrentAsync(member);
        var leader = _servers.Members[await _servers.FindLeaderAsync()];

        using var ticks = new PeriodicTimer(TimeSpan.FromSeconds(1) / BatchesPerSecond);
        var writing = WriteAsync(ticks);
        var clock = Stopwatch.StartNew();
        foreach (var member in _servers.Members.OrderBy(member => member == leader))
            await RestartAsync(member);
        var elapsed = clock.Elapsed;
        ticks.Dispose();
        yield return new("ms of a rolling restart with 400 MB, under 4 MB/s", elapsed.TotalMilliseconds);
        yield return new("ms of the longest wait for a write in that restart", (await writing).TotalMilliseconds);
    }

    public void Dispose() => _servers.Dispose();

    private static bool IsOutage(Exception failure) => failure is HttpRequestException or IOException or GrpcFailure;

    private void Start(LoopbackMember member) =>
        member.Start([.. program, .. member.EtcdFlags(_servers.Members), .. _flags]);

    private async Task RestartAsync(LoopbackMember member)
    {
        _away = member;
        member.Process.Signal(PosixSignal.SIGTERM);
        await member.Process.WaitForExitAsync();
        Start(member);
        await WaitUntilCurrentAsync(member);
    }

    /// <summary>Waits until a member has every write that was acknowledged before it was asked.</summary>
    private Task WaitUntilCurrentAsync(LoopbackMember member) => Eventually.HoldsAsync(
        $"{member.Name} is current", async () =>
        {
            await Task.Delay(50);
            var acknowledged = Interlocked.Read(ref _revision);
            try
            {
                return (await EtcdServers.StatusAsync(member.ClientAddress)).Header.Revision >= acknowledged;
            }
            catch (Exception failure) when (IsOutage(failure) && !member.Process.HasExited)
            {
                return false;
            }
        });

    /// <returns>False if a put has failed.</returns>
    private async Task<bool> FillAsync()
    {
        while (_puts < Keys)
        {
            if (!await TryPutAsync())
                return false;
        }

        return true;
    }

    /// <returns>The longest time between two acknowledged writes.</returns>
    private async Task<TimeSpan> WriteAsync(PeriodicTimer ticks)
    {
        var longest = TimeSpan.Zero;
        var sinceLast = Stopwatch.StartNew();
        while (await ticks.WaitForNextTickAsync())
        {
            var isWritten = await TryPutAsync();
            if (sinceLast.Elapsed > longest)
                longest = sinceLast.Elapsed;
            if (isWritten)
                sinceLast.Restart();
        }

        return longest;
    }

    private async Task<bool> TryPutAsync()
    {
        var puts = NumberedKeys.Puts(_puts % Keys, _value);
        using var client = new GrpcClient(_servers.Members.First(member => member != _away).ClientAddress);
        try
        {
            var response = await client.CallAsync("/etcdserverpb.KV/Txn", puts, TxnResponse.Parser);
            _puts += NumberedKeys.Batch;
            Interlocked.Exchange(ref _revision, response.Header.Revision);
            return true;
        }
        catch (Exception failure) when (IsOutage(failure))
        {
            return false;
        }
    }
}
