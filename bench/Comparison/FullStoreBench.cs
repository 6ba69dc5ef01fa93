using System.Diagnostics;
using System.Text.RegularExpressions;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using static RaftKv.Bench.Comparison.NumberedKeys;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// Fills three members that have a limit of memory, and then does all that an operator needs. It fails if a step does,
/// if a member ends or runs out of memory, or if a process was larger than the limit.
/// </summary>
internal sealed partial class FullStoreBench(LimitedMembers members, GrpcClient client, long limitBytes)
{
    private const int Restarted = 1;
    private const int Returning = 2;

    private static readonly TimeSpan _stepTimeout = TimeSpan.FromMinutes(10);
    private static readonly string[] _defaultRows = ["1024:1000000", "600", "300"];

    private readonly ByteString _first = ValueOf('a');
    private readonly ByteString _second = ValueOf('b');
    private readonly HashSet<string> _seenLines = [];
    private ulong _term;
    private int _keys;
    private int _retries;
    private Exception? _lastRetried;

    /// <param name="program">The program of a node.</param>
    /// <param name="isEtcd">Whether to run <c>raftkv etcd</c> instead of <c>raftkv serve</c>.</param>
    /// <param name="rows">Each is MIB:KEYS, or MIB to write until the store refuses.</param>
    public static async Task RunAsync(string program, bool isEtcd, string[] rows)
    {
        foreach (var row in rows.Length > 0 ? rows : _defaultRows)
        {
            var numbers = Array.ConvertAll(row.Split(':'), int.Parse);
            var limitBytes = (long)numbers[0] << 20;
            using var members = new LimitedMembers(program, limitBytes, isEtcd);
            using var client = new GrpcClient(members.EndpointOf(0));
            Console.WriteLine($"{numbers[0]} MiB\ts\tCPU s\tretries\tterm\tMiB of each: account/live/peak resident");
            await members.BootstrapAsync();
            await new FullStoreBench(members, client, limitBytes).RunStepsAsync(numbers is [_, var keys] ? keys : null);
        }
    }

    [GeneratedRegex("garbage collection|was busy for|hands the leadership|is (Leader|Candidate) in term")]
    private static partial Regex Causes();

    private static void Require(bool condition, string failure)
    {
        if (!condition)
            throw new InvalidOperationException(failure);
    }

    /// <summary>etcd's clients, too, have only the text to tell a full store from a busy one.</summary>
    private static bool IsFull(Exception failure) =>
        failure.Message.EndsWith("database space exceeded", StringComparison.Ordinal);

    private async Task RunStepsAsync(int? keys)
    {
        await StepAsync("start", () => ListAsync(0, _first));
        await StepAsync("write", () => FillAsync(keys));
        await StepAsync("list", () => ListAsync(Returning, _first));
        members.Kill(Returning);
        await StepAsync("update", UpdateAsync);
        await StepAsync("backup", () => RetryAsync(SaveAsync));
        await StepAsync("return", ReturnAsync);
        await StepAsync("restart", RestartAsync);
        await StepAsync("join", JoinAsync);
        await StepAsync("delete", DeleteAsync);
        await StepAsync("reuse", () => FillAsync(100 * Batch));
    }

    private async Task StepAsync(string name, Func<Task<string>> step)
    {
        var began = Stopwatch.GetTimestamp();
        var cpuBefore = members.Processes.Cpu;
        _retries = 0;
        try
        {
            var outcome = await step().WaitAsync(_stepTimeout);
            var seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
            var cpu = (members.Processes.Cpu - cpuBefore).TotalSeconds;
            var memory = await RetryAsync(() => Task.WhenAll(members.Running.Select(MemoryOfAsync)));
            var term = (await EtcdServers.StatusAsync(members.EndpointOf(0))).RaftTerm;
            Console.WriteLine(
                $"{name}\t{seconds:F0}\t{cpu:F0}\t{_retries}\t{term}\t{string.Join("  ", memory),-52}\t{outcome}");
            ExplainElections(term);
            CheckMembers();
        }
        catch
        {
            Console.WriteLine($"{name} has failed. The last retry was after: {_lastRetried?.Message}");
            foreach (var member in members.Running)
                Console.WriteLine($"member {member + 1}:\n{string.Join('\n', members.LogOf(member).TakeLast(12))}");
            throw;
        }
    }

    /// <summary>If the term has changed, prints what the members have logged about pauses and leaders.</summary>
    private void ExplainElections(ulong term)
    {
        var lines = members.Running.SelectMany(members.LogOf).Where(line => Causes().IsMatch(line));
        var newLines = lines.Where(_seenLines.Add).Order(StringComparer.Ordinal).ToList();
        if (_term != 0 && term != _term)
            newLines.ForEach(line => Console.WriteLine($"    {line}"));
        _term = term;
    }

    private async Task<string> MemoryOfAsync(int member)
    {
        var account = await members.MetricAsync(member, "raftkv_memory_bytes");
        var live = await members.MetricAsync(member, "raftkv_live_heap_bytes");
        return $"{account >> 20}/{live >> 20}/{members.PeakBytesOf(member) >> 20}";
    }

    private void CheckMembers()
    {
        foreach (var member in members.Running)
        {
            var peak = members.PeakBytesOf(member);
            Require(peak <= limitBytes, $"Member {member + 1} had {peak >> 20} MiB resident.");
            Require(!HasLogged(member, "out of memory"), $"Member {member + 1} has run out of memory.");
        }
    }

    private bool HasLogged(int member, string text) =>
        members.LogOf(member).Any(line => line.Contains(text, StringComparison.Ordinal));

    private async Task<string> FillAsync(int? keys)
    {
        while (_keys < (keys ?? int.MaxValue) && await TryPutAsync(_keys, _first))
            _keys += Batch;
        Require(_keys >= (keys ?? 1), $"The store is full after {_keys} keys.");
        return $"{_keys} keys";
    }

    /// <summary><c>raftkv etcd</c> keeps all history, so its operator must compact when the store is full.</summary>
    private async Task<string> UpdateAsync()
    {
        var compactions = 0;
        for (var first = 0; first < _keys; first += Batch)
        {
            if (await TryPutAsync(first, _second))
                continue;
            Require(members.IsEtcd, $"The store refuses to update key {first}.");
            compactions++;
            await CompactAndDisarmAsync();
            Require(await TryPutAsync(first, _second), "The store is full after a compaction.");
        }

        return $"{await ListAsync(0, _second)}, {compactions} compactions by the client";
    }

    private async Task<string> ListAsync(int member, ByteString value)
    {
        using var reader = new GrpcClient(members.EndpointOf(member));
        var count = await RetryAsync(() => CountAsync(reader, value));
        Require(count == _keys, $"Member {member + 1} has {count} of {_keys} keys.");
        return $"member {member + 1} lists {count} keys";
    }

    private async Task<string> SaveAsync()
    {
        await using var call = await client.OpenAsync("/etcdserverpb.Maintenance/Snapshot", SnapshotResponse.Parser);
        await call.WriteAsync(new SnapshotRequest());
        call.EndRequests();
        long bytes = 0;
        while (await call.ReadAsync() is { } chunk)
            bytes += chunk.Blob.Length;
        Require(bytes > (long)_keys * _second.Length, $"The backup has only {bytes} bytes.");
        return $"{bytes >> 20} MiB";
    }

    private async Task<string> ReturnAsync()
    {
        await ChangeLeaderAsync();
        members.Start(Returning);
        var listed = await ListAsync(Returning, _second);
        Require(HasLogged(Returning, "has restored snapshot"), "The member has caught up without a snapshot.");
        return listed;
    }

    /// <summary>The leader may have kept all missed entries. The next one must send a snapshot.</summary>
    private async Task ChangeLeaderAsync()
    {
        var statuses = await Task.WhenAll(members.Running.Select(members.EndpointOf).Select(EtcdServers.StatusAsync));
        var follower = Array.FindIndex(statuses, status => status.Leader != status.Header.MemberId);
        using var leader = new GrpcClient(members.EndpointOf(1 - follower));
        var move = new MoveLeaderRequest { TargetID = statuses[follower].Header.MemberId };
        await leader.CallAsync("/etcdserverpb.Maintenance/MoveLeader", move, MoveLeaderResponse.Parser);
    }

    private Task<string> RestartAsync()
    {
        members.Kill(Restarted);
        members.Start(Restarted);
        return ListAsync(Restarted, _second);
    }

    private async Task<string> JoinAsync()
    {
        await members.JoinAsync(client);
        return await ListAsync(LimitedMembers.Newcomer, _second);
    }

    private async Task<string> DeleteAsync()
    {
        var all = new DeleteRangeRequest { Key = All.Key, RangeEnd = All.RangeEnd };
        await CallAsync("KV/DeleteRange", all, DeleteRangeResponse.Parser);
        _keys = 0;
        foreach (var member in members.Running)
            await ListAsync(member, _second);
        if (members.IsEtcd)
            await CompactAndDisarmAsync();
        return "all keys in one request";
    }

    private async Task CompactAndDisarmAsync()
    {
        var now = await CallAsync("KV/Range", new RangeRequest { Key = All.Key }, RangeResponse.Parser);
        var compact = new CompactionRequest { Revision = now.Header.Revision };
        await client.CallAsync("/etcdserverpb.KV/Compact", compact, CompactionResponse.Parser);
        var raised = await CallAsync("Maintenance/Alarm", new AlarmRequest(), AlarmResponse.Parser);
        foreach (var alarm in raised.Alarms)
        {
            var disarm = new AlarmRequest
            {
                Action = AlarmRequest.Types.AlarmAction.Deactivate,
                MemberID = alarm.MemberID,
                Alarm = alarm.Alarm,
            };
            await CallAsync("Maintenance/Alarm", disarm, AlarmResponse.Parser);
        }
    }

    /// <returns>False if the store is full.</returns>
    private async Task<bool> TryPutAsync(int first, ByteString value)
    {
        try
        {
            await CallAsync("KV/Txn", Puts(first, value), TxnResponse.Parser);
            return true;
        }
        catch (GrpcFailure failure) when (IsFull(failure))
        {
            return false;
        }
    }

    private Task<T> CallAsync<T>(string method, IMessage request, MessageParser<T> parser)
        where T : class, IMessage<T> => RetryAsync(() => client.CallAsync($"/etcdserverpb.{method}", request, parser));

    /// <summary>Retries while a member starts, elects or is busy.</summary>
    private async Task<T> RetryAsync<T>(Func<Task<T>> call)
    {
        const int MostAttempts = 300;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await call();
            }
            catch (Exception failure)
                when (failure is HttpRequestException or GrpcFailure && !IsFull(failure) && attempt < MostAttempts)
            {
                _lastRetried = failure;
                _retries++;
                CheckMembers();
                await Task.Delay(1_000);
            }
        }
    }
}
