using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using RaftKv.KeyValue;

namespace RaftKv.Torture.Loads;

/// <summary>
/// Writes the data that recipes need. Data that they only read is written once, and shared. They change only keys that
/// <see cref="Scratch"/> names, and <see cref="CleanAsync"/> deletes those.
/// </summary>
internal sealed class LoadStore : IDisposable
{
    public const int SmallBytes = 100;

    /// <summary>Just below the size from which a member takes an answer for a large one.</summary>
    public const int MediumBytes = 60_000;
    public const int LargeBytes = 1_000_000;
    public const int ManyKeys = 3_000;
    public const int ManyLeases = 3_000;

    private const string ScratchName = "scratch";
    private const int MostOperations = 128;
    private const int LeaseSeconds = 86_400;

    /// <summary>A call that takes longer has got lost.</summary>
    private static readonly TimeSpan _callTimeout = TimeSpan.FromMinutes(1);

    private readonly HashSet<string> _shared = [];
    private readonly List<ClientId> _sessions = [];
    private readonly List<long> _scratchLeases = [];
    private GrpcClient _client;
    private (int Etcd, int Clerk) _ports;
    private int _leases;

    /// <param name="etcdPort">The leader's port for the etcd API.</param>
    /// <param name="clerkPort">The leader's own port.</param>
    public LoadStore(int etcdPort, int clerkPort)
    {
        _ports = (etcdPort, clerkPort);
        _client = new GrpcClient($"127.0.0.1:{etcdPort}");
        Users = new LoadUsers(() => _client);
    }

    public LoadUsers Users { get; }

    public static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>A key that lasts for one load.</summary>
    public static ByteString Scratch(string name) => Bytes($"{ScratchName}/{name}");

    /// <summary>The keys that begin with a name and a slash.</summary>
    public static RangeRequest Below(string name) => new() { Key = Bytes($"{name}/"), RangeEnd = Bytes($"{name}0") };

    /// <summary>Goes on with another leader.</summary>
    public void Follow(int etcdPort, int clerkPort)
    {
        if (_ports == (etcdPort, clerkPort))
            return;
        _ports = (etcdPort, clerkPort);
        _client.Dispose();
        _client = new GrpcClient($"127.0.0.1:{etcdPort}");
    }

    /// <summary>Calls a method of the package <c>etcdserverpb</c>, such as <c>KV/Put</c>.</summary>
    public Task<T> CallAsync<T>(string method, IMessage request, MessageParser<T> parser)
        where T : class, IMessage<T> =>
        _client.CallAsync($"/etcdserverpb.{method}", request, parser, Users.Headers).WaitAsync(_callTimeout);

    /// <summary>Sends a request to the leader's own port.</summary>
    /// <returns>The reply if it is short, and its length.</returns>
    public async Task<(KvReply? Reply, long Bytes)> AskAsync(IMessage request)
    {
        var buffer = new byte[64 * 1024];
        var answers = new Answers();
        using var connection = new ClerkConnection(new Target(Transport.Clerk, _ports.Clerk), Behaviour.Reads, answers);
        connection.Call([request]);
        await Eventually.HoldsAsync("the leader answers a Clerk", () =>
        {
            connection.Send();
            connection.Receive(buffer);
            return answers.Ended > 0;
        });
        return (connection.LastReply, answers.Bytes);
    }

    /// <returns>The revision.</returns>
    public async Task<long> PutAsync(ByteString key, int bytes)
    {
        var put = new PutRequest { Key = key, Value = ByteString.CopyFrom(new byte[bytes]) };
        return (await CallAsync("KV/Put", put, PutResponse.Parser)).Header.Revision;
    }

    /// <summary>Puts keys, in as few transactions as possible.</summary>
    public async Task PutAllAsync(IEnumerable<ByteString> keys, int bytes, long lease = 0)
    {
        var value = ByteString.CopyFrom(new byte[bytes]);
        var puts = keys.Select(key => new RequestOp { RequestPut = new() { Key = key, Value = value, Lease = lease } });
        foreach (var batch in puts.Chunk(Math.Clamp(LargeBytes / bytes, 1, MostOperations)))
            await CallAsync("KV/Txn", new TxnRequest { Success = { batch } }, TxnResponse.Parser);
    }

    /// <summary>Provides shared keys.</summary>
    /// <returns>Their name, see <see cref="Below"/>.</returns>
    public async Task<string> KeysAsync(int count, int bytes)
    {
        var name = $"{count}x{bytes}";
        if (!_shared.Contains(name))
            await PutAllAsync(Enumerable.Range(0, count).Select(key => Bytes($"{name}/{key}")), bytes);
        _shared.Add(name);
        return name;
    }

    /// <summary>Provides a shared value.</summary>
    /// <returns>Its key.</returns>
    public async Task<ByteString> ValueAsync(int bytes) => Bytes($"{await KeysAsync(1, bytes)}/0");

    /// <summary>Provides shared leases with the ids from 1 on.</summary>
    public async Task LeasesAsync(int count)
    {
        const int AtOnce = 64;
        foreach (var ids in Enumerable.Range(_leases + 1, Math.Max(0, count - _leases)).Chunk(AtOnce))
        {
            await Task.WhenAll(ids.Select(id => GrantAsync(id)));
            _leases = ids[^1];
        }
    }

    /// <summary>Grants a lease with keys, for one load.</summary>
    public async Task<long> LeaseWithKeysAsync(int keys, int keyBytes)
    {
        var lease = await GrantAsync(id: 0);
        _scratchLeases.Add(lease);
        await PutAllAsync(Enumerable.Range(0, keys).Select(key => Scratch($"{key}".PadRight(keyBytes))), 1, lease);
        return lease;
    }

    /// <summary>Opens a Clerk's session, for one load.</summary>
    public async Task<ClientId> OpenSessionAsync()
    {
        var (reply, _) = await AskAsync(ClerkRecipes.OpenSession());
        _sessions.Add(reply?.Result.Session?.Client ?? throw new IOException($"No session opens: {reply?.Detail}"));
        return _sessions[^1];
    }

    /// <summary>Removes what the last load has left, also from the history.</summary>
    public async Task CleanAsync()
    {
        await Users.CleanAsync();
        foreach (var session in _sessions)
            await AskAsync(ClerkRecipes.CommandOf(KvRequest.CloseSession, session, call: 0));
        _sessions.Clear();
        foreach (var lease in _scratchLeases)
            await RevokeAsync(lease);
        _scratchLeases.Clear();
        var scratch = Below(ScratchName);
        var delete = new DeleteRangeRequest { Key = scratch.Key, RangeEnd = scratch.RangeEnd };
        await CallAsync("KV/DeleteRange", delete, DeleteRangeResponse.Parser);
        await DisarmAsync();
        // A compaction keeps the values that its own revision has deleted.
        var revision = await PutAsync(Bytes("cleaned"), bytes: 1);
        await CallAsync("KV/Compact", new CompactionRequest { Revision = revision }, CompactionResponse.Parser);
    }

    public void Dispose() => _client.Dispose();

    private async Task<long> GrantAsync(long id)
    {
        var grant = new LeaseGrantRequest { ID = id, TTL = LeaseSeconds };
        return (await CallAsync("Lease/LeaseGrant", grant, LeaseGrantResponse.Parser)).ID;
    }

    /// <summary>Only a load that has failed leaves an alarm.</summary>
    private async Task DisarmAsync()
    {
        const AlarmRequest.Types.AlarmAction Disarm = AlarmRequest.Types.AlarmAction.Deactivate;
        foreach (var alarm in (await CallAsync("Maintenance/Alarm", new AlarmRequest(), AlarmResponse.Parser)).Alarms)
        {
            var disarm = new AlarmRequest { Action = Disarm, Alarm = alarm.Alarm, MemberID = alarm.MemberID };
            await CallAsync("Maintenance/Alarm", disarm, AlarmResponse.Parser);
        }
    }

    private async Task RevokeAsync(long lease)
    {
        try
        {
            await CallAsync("Lease/LeaseRevoke", new LeaseRevokeRequest { ID = lease }, LeaseRevokeResponse.Parser);
        }
        catch (GrpcFailure failure) when (failure.Message.Contains("not found", StringComparison.Ordinal))
        {
            // The load has revoked it.
        }
    }
}
