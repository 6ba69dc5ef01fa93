using System.Buffers.Binary;
using System.Diagnostics;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using static RaftKv.Bench.Comparison.EtcdServers;

namespace RaftKv.Bench.Comparison;

/// <summary>
/// The calls of a busy API server of Kubernetes: it updates objects of 2 KB in transactions that compare their
/// revisions, lists all objects in pages twice a second, and has a watch for each namespace.
/// </summary>
internal sealed class KubernetesLoad(EtcdCallers client)
{
    private const int Namespaces = 1_000;
    private const int Objects = 2_048;
    private const int ObjectBytes = 2_048;
    private const int Writers = 32;
    private const int PageSize = 500;
    private static readonly TimeSpan _listInterval = TimeSpan.FromMilliseconds(500);

    private readonly long[] _revisions = new long[Objects];
    private readonly int[] _turns = new int[Writers];
    private readonly List<double> _listMs = [];
    private readonly List<double> _eventMs = [];
    private int _updates;

    /// <summary>Fills the store and runs the load. It fails unless each update causes one event.</summary>
    public async Task<Row[]> MeasureAsync(LoopbackCluster servers, TimeSpan duration)
    {
        await Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            for (var i = 0; i < Objects / Writers; i++)
                await UpdateAsync(writer);
        }));
        using var watcher = new GrpcClient(client.Address.Authority);
        await using var watches = await watcher.OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);
        await CreateWatchesAsync(watches, _revisions.Max() + 1);
        _updates = 0;
        using var lists = new PeriodicTimer(_listInterval);
        var (watching, listing) = (WatchAsync(watches), ListAsync(lists));
        var numbers = await Load.MeasureAsync(servers, UpdateAsync, Writers, duration);
        lists.Dispose();
        await listing;
        // The deletion tells the watching side that no more events follow.
        await client.CallAsync("DeleteRange", new DeleteRangeRequest { Key = Key(0) }.ToByteArray());
        await watching.WaitAsync(TimeSpan.FromMinutes(1));
        return _eventMs.Count != _updates
            ? throw new InvalidOperationException($"{_updates} updates caused {_eventMs.Count} events.")
            :
            [
                new($"Kubernetes: updates, {Writers} callers", numbers),
                new($"Kubernetes: ms for a list of {Objects} objects", _listMs.Order().ElementAt(_listMs.Count / 2)),
                new("Kubernetes: ms from an update to its event", _eventMs.Order().ElementAt(_eventMs.Count / 2)),
            ];
    }

    private static ByteString Key(int number) => Bytes($"/registry/pods/{number % Namespaces:d4}/{number}");

    private static async Task CreateWatchesAsync(GrpcClient.Stream<WatchResponse> watches, long revision)
    {
        for (var name = 0; name < Namespaces; name++)
        {
            var prefix = $"/registry/pods/{name:d4}";
            await watches.WriteAsync(new WatchRequest
            {
                CreateRequest = new()
                {
                    Key = Bytes($"{prefix}/"),
                    RangeEnd = Bytes($"{prefix}0"),
                    StartRevision = revision,
                    PrevKv = true,
                },
            });
        }

        for (var name = 0; name < Namespaces; name++)
            if (await watches.ReadAsync() is not { Created: true, Canceled: false })
                throw new InvalidOperationException("A watch was not created.");
    }

    /// <summary>Updates the next object of a writer. Its value begins with the time.</summary>
    private async Task UpdateAsync(int writer)
    {
        var number = (writer + (_turns[writer]++ * Writers)) % Objects;
        var (key, value) = (Key(number), new byte[ObjectBytes]);
        BinaryPrimitives.WriteInt64LittleEndian(value, Stopwatch.GetTimestamp());
        var request = new TxnRequest
        {
            Compare =
            {
                new Compare { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = _revisions[number] },
            },
            Success =
            {
                new RequestOp { RequestPut = new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value) } },
            },
            Failure = { new RequestOp { RequestRange = new() { Key = key } } },
        };
        var response = TxnResponse.Parser.ParseFrom((await client.CallAsync("Txn", request.ToByteArray())).Span);
        _revisions[number] = response.Succeeded
            ? response.Header.Revision
            : throw new InvalidOperationException($"Object {number} has another revision than {_revisions[number]}.");
        Interlocked.Increment(ref _updates);
    }

    private async Task WatchAsync(GrpcClient.Stream<WatchResponse> watches)
    {
        var hasEnded = false;
        while (!hasEnded || _eventMs.Count < _updates)
        {
            foreach (var change in (await watches.ReadAsync())!.Events)
            {
                if (change.Kv.Value.IsEmpty)
                    hasEnded = true;
                else
                    _eventMs.Add(Stopwatch
                        .GetElapsedTime(BinaryPrimitives.ReadInt64LittleEndian(change.Kv.Value.Span))
                        .TotalMilliseconds);
            }
        }
    }

    private async Task ListAsync(PeriodicTimer timer)
    {
        while (await timer.WaitForNextTickAsync())
        {
            var (began, count) = (Stopwatch.GetTimestamp(), 0);
            var request = new RangeRequest
            {
                Key = Bytes("/registry/pods/"),
                RangeEnd = Bytes("/registry/pods0"),
                Limit = PageSize,
            };
            RangeResponse page;
            do
            {
                page = RangeResponse.Parser.ParseFrom((await client.CallAsync("Range", request.ToByteArray())).Span);
                count += page.Kvs.Count;
                request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
                request.Revision = request.Revision > 0 ? request.Revision : page.Header.Revision;
            }
            while (page.More);
            _listMs.Add(count == Objects
                ? Stopwatch.GetElapsedTime(began).TotalMilliseconds
                : throw new InvalidOperationException($"A list has {count} of {Objects} objects."));
        }
    }
}
