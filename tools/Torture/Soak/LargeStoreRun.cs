using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Soak;

/// <summary>Takes a store that is larger than its members' memory through its life, as fast as they allow.</summary>
internal sealed class LargeStoreRun(string directory, MemoryLimit limit, int megabytes, EventLog log) : IDisposable
{
    private const int ValueBytes = 3_000;
    private const int KeysPerBatch = 100;
    private const int Writers = 4;

    private static readonly ByteString _prefix = ByteString.CopyFromUtf8("/registry/");
    private static readonly ByteString _prefixEnd = ByteString.CopyFromUtf8("/registry0");

    private readonly SoakMember[] _members =
        [new("n1", directory), new("n2", directory), new("n3", directory), new("n4", directory)];

    private int Batches => (int)(megabytes * 1_000_000L / ValueBytes / KeysPerBatch);

    /// <summary>Runs all steps. The log has the verdict.</summary>
    public async Task RunAsync(CancellationToken end)
    {
        var founders = _members[..3];
        foreach (var member in founders)
            member.Start(founders, limit);
        foreach (var member in founders)
            await Eventually.HoldsAsync($"{member.Name} is ready", member.IsReadyAsync);
        using var client = new GrpcClient($"127.0.0.1:{founders[0].Port}");
        await StepAsync("written", founders, () => WriteAllAsync(client, round: 1, end));
        await StepAsync("updated", founders, () => WriteAllAsync(client, round: 2, end));
        await StepAsync("listed in pages", founders, () => ListAsync(founders[1], end));
        await StepAsync("refused to list at once", founders, () => ListAtOnceAsync(founders[1], end));
        await StepAsync("saved", founders, () => SaveAsync(client, end));
        await StepAsync("listed by a new member", _members, () => AddMemberAsync(client, end));
        await StepAsync("listed after a kill", _members, () => RestartAsync(_members[2], end));
        await StepAsync("deleted", _members, () => DeleteAsync(client, end));
    }

    public void Dispose() => Array.ForEach(_members, member => member.Dispose());

    private static RangeRequest Everything(int limit) => new() { Key = _prefix, RangeEnd = _prefixEnd, Limit = limit };

    private static async Task ListAtOnceAsync(SoakMember member, CancellationToken end)
    {
        using var client = new GrpcClient($"127.0.0.1:{member.Port}");
        try
        {
            await client.CallAsync("/etcdserverpb.KV/Range", Everything(limit: 0), RangeResponse.Parser, end);
        }
        catch (IOException refusal) when (refusal.Message.Contains("in pages", StringComparison.Ordinal))
        {
            return;
        }

        throw new InvalidDataException("The store fits into the memory. Give more --megabytes.");
    }

    private async Task StepAsync(string name, SoakMember[] members, Func<Task> step)
    {
        await step();
        foreach (var member in members)
            await Eventually.HoldsAsync($"{member.Name} has caught up", member.IsReadyAsync);
        log.Say("store", name);
        foreach (var member in members)
        {
            var usage = await member.MeasureAsync();
            log.Say(member.Name, $"{usage}");
            if (limit.Cgroup is null && usage.PeakResidentBytes > limit.Bytes)
                log.Fail(member.Name, "had more resident memory than its limit");
        }
    }

    /// <summary>Retries a call that fails, as etcd's clients do, and counts the failures.</summary>
    private async Task<T> CallAsync<T>(
        GrpcClient client, string method, IMessage request, MessageParser<T> parser, CancellationToken end)
        where T : class, IMessage<T>
    {
        T? response = null;
        await Eventually.HoldsAsync($"{method} succeeds", async () =>
        {
            if (_members.FirstOrDefault(member => member.ExitCode is not null) is { } ended)
                throw new InvalidDataException($"{ended.Name} has ended with code {ended.ExitCode}.");
            try
            {
                response = await client.CallAsync(method, request, parser, end);
            }
            catch (Exception failure) when (failure is IOException or HttpRequestException)
            {
                log.Count($"times '{failure.Message}'");
                await Task.Delay(500, end);
            }

            return response is not null;
        });
        return response!;
    }

    private Task WriteAllAsync(GrpcClient client, byte round, CancellationToken end)
    {
        var value = ByteString.CopyFrom([.. Enumerable.Repeat(round, ValueBytes)]);
        var options = new ParallelOptions { MaxDegreeOfParallelism = Writers, CancellationToken = end };
        return Parallel.ForAsync(0, Batches, options, async (batch, _) =>
        {
            var puts = Enumerable.Range(batch * KeysPerBatch, KeysPerBatch)
                .Select(key => new PutRequest { Key = ByteString.CopyFromUtf8($"/registry/{key:d9}"), Value = value })
                .Select(put => new RequestOp { RequestPut = put });
            var request = new TxnRequest { Success = { puts } };
            var done = await CallAsync(client, "/etcdserverpb.KV/Txn", request, TxnResponse.Parser, end);
            if (round > 1 && batch % 1_000 == 999)
                await CompactAsync(client, done.Header.Revision, end);
        });
    }

    private async Task CompactAsync(GrpcClient client, long revision, CancellationToken end)
    {
        try
        {
            var request = new CompactionRequest { Revision = revision };
            await client.CallAsync("/etcdserverpb.KV/Compact", request, CompactionResponse.Parser, end);
        }
        catch (IOException failure)
        {
            // A retry would fail if this attempt has been applied.
            log.Count($"times '{failure.Message}'");
        }
    }

    private async Task ListAsync(SoakMember member, CancellationToken end)
    {
        using var client = new GrpcClient($"127.0.0.1:{member.Port}");
        var request = Everything(limit: 500);
        var updated = 0;
        RangeResponse page;
        do
        {
            page = await CallAsync(client, "/etcdserverpb.KV/Range", request, RangeResponse.Parser, end);
            updated += page.Kvs.Count(item => item.Value.Span.Count((byte)2) == ValueBytes);
            request.Revision = page.Header.Revision;
            request.Key = ByteString.CopyFromUtf8(page.Kvs[^1].Key.ToStringUtf8() + '\0');
        }
        while (page.More);

        if (updated != Batches * KeysPerBatch)
            throw new InvalidDataException($"{member.Name} has {updated} of {Batches * KeysPerBatch} updated keys.");
    }

    private async Task SaveAsync(GrpcClient client, CancellationToken end)
    {
        var responses = client.StreamAsync(
            "/etcdserverpb.Maintenance/Snapshot", new SnapshotRequest(), SnapshotResponse.Parser, end);
        var bytes = await responses.AggregateAsync(0L, (sum, response) => sum + response.Blob.Length, end);
        if (bytes < (long)Batches * KeysPerBatch * ValueBytes)
            throw new InvalidDataException($"The snapshot has only {bytes} bytes.");
    }

    private async Task AddMemberAsync(GrpcClient client, CancellationToken end)
    {
        var request = new MemberAddRequest { PeerURLs = { _members[3].PeerUrl } };
        await CallAsync(client, "/etcdserverpb.Cluster/MemberAdd", request, MemberAddResponse.Parser, end);
        await RestartAsync(_members[3], end);
    }

    private async Task RestartAsync(SoakMember member, CancellationToken end)
    {
        member.Start(_members, limit, joins: true);
        await Eventually.HoldsAsync($"{member.Name} is ready", member.IsReadyAsync);
        await ListAsync(member, end);
    }

    private async Task DeleteAsync(GrpcClient client, CancellationToken end)
    {
        var request = new DeleteRangeRequest { Key = _prefix, RangeEnd = _prefixEnd };
        await CallAsync(client, "/etcdserverpb.KV/DeleteRange", request, DeleteRangeResponse.Parser, end);
        var put =
            await CallAsync(client, "/etcdserverpb.KV/Put", new PutRequest { Key = _prefix }, PutResponse.Parser, end);
        await CompactAsync(client, put.Header.Revision, end);
    }
}
