using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.SystemTests.Etcd.Comparison;
using Xunit;
using static RaftKv.Rigs.EtcdNode;

namespace RaftKv.SystemTests.Etcd.Moves;

/// <summary>A client that writes random data to a store, and lists all of it, wherever the store has moved.</summary>
internal sealed class GeneratedStore(int seed) : IDisposable
{
    private static readonly ByteString _zero = ByteString.CopyFrom(0);

    private readonly Random _random = new(seed);
    private readonly List<long> _leases = [];
    private Connection? _connection;
    private string? _token;
    private bool _needsLogin;
    private long _compacted = 1;
    private long _lastPut;

    public async Task ConnectAsync(string endpoint)
    {
        _connection?.Dispose();
        _connection = new Connection(endpoint);
        var probe = new RangeRequest { Key = _zero };
        await Eventually.HoldsAsync($"{endpoint} answers", async () =>
        {
            try
            {
                _token = _needsLogin ? await LogInAsync("root", "root") : null;
                return (await _connection.CallAsync(probe, _token)).Error is null;
            }
            catch (HttpRequestException)
            {
                await Task.Delay(50);
                return false;
            }
        });
    }

    /// <returns>The token; <see langword="null"/> if the login is refused.</returns>
    public async Task<string?> LogInAsync(string user, string password) =>
        ((await _connection!.CallAsync(new AuthenticateRequest { Name = user, Password = password }, null)).Response
            as AuthenticateResponse)?.Token;

    /// <summary>Writes keys and leases, and compacts a part of the history if it is asked to.</summary>
    public async Task WriteAsync(int calls, bool compacts)
    {
        for (var i = 0; i < calls; i++)
        {
            if (i % 25 == 0)
                _leases.Add((await CallAsync<LeaseGrantResponse>(new LeaseGrantRequest { TTL = 3600 + i })).ID);
            await CallAsync<IMessage>(Draw());
            if (compacts && i == calls / 2)
                await CallAsync<IMessage>(new CompactionRequest { Revision = _compacted = await PutAsync() - 3 });
        }

        _lastPut = await PutAsync();
    }

    /// <summary>Adds a user whose password is its name, with a role of that name.</summary>
    public async Task AddUserAsync(string name, bool hasPassword = true)
    {
        await CallAsync<IMessage>(hasPassword
            ? new AuthUserAddRequest { Name = name, Password = name, Options = new() }
            : new AuthUserAddRequest { Name = name, Options = new() { NoPassword = true } });
        await CallAsync<IMessage>(new AuthRoleAddRequest { Name = name });
        await CallAsync<IMessage>(new AuthUserGrantRoleRequest { User = name, Role = name });
        for (var i = 3; i > 0 && name != "root"; i--)
        {
            var permission = new Permission { Key = Bytes($"k{i}"), PermType = (Permission.Types.Type)(i - 1) };
            permission.RangeEnd = i == 2 ? ByteString.Empty : Bytes($"k{i}z");
            await CallAsync<IMessage>(new AuthRoleGrantPermissionRequest { Name = name, Perm = permission });
        }
    }

    public async Task EnableAuthenticationAsync()
    {
        await AddUserAsync("root");
        // etcd searches for 'root' among sorted roles.
        await AddUserAsync("admin");
        await CallAsync<IMessage>(new AuthUserGrantRoleRequest { User = "root", Role = "admin" });
        await CallAsync<IMessage>(new AuthEnableRequest());
        (_needsLogin, _token) = (true, await LogInAsync("root", "root"));
    }

    /// <summary>Everything that a client can learn about the store, one fact on each line.</summary>
    public async Task<List<string>> ListAsync()
    {
        var now = (await ReadAsync(0)).Header.Revision;
        List<string> lines = [$"revision {now}", $"without a login: {await RefusalAsync(0, null)}"];
        if (_compacted > 1)
            lines.Add($"before {_compacted}: {await RefusalAsync(_compacted - 1, _token)}");
        foreach (var revision in (long[])[_compacted, (_compacted + now) / 2, now])
            lines.AddRange((await ReadAsync(revision)).Kvs.Select(pair => $"at {revision}: {pair}"));
        await ListChangesAsync(lines);
        foreach (var id in (await CallAsync<LeaseLeasesResponse>(new LeaseLeasesRequest())).Leases
            .Select(lease => lease.ID).Order())
        {
            var lease = await CallAsync<LeaseTimeToLiveResponse>(new LeaseTimeToLiveRequest { ID = id, Keys = true });
            Assert.InRange(lease.TTL, 1, lease.GrantedTTL + 2);
            var keys = lease.Keys.Select(key => key.ToBase64()).Order(StringComparer.Ordinal);
            lines.Add($"lease {id} of {lease.GrantedTTL} s: {string.Join(' ', keys)}");
        }

        foreach (var user in (await CallAsync<AuthUserListResponse>(new AuthUserListRequest())).Users)
        {
            var found = await CallAsync<AuthUserGetResponse>(new AuthUserGetRequest { Name = user });
            lines.Add($"{user}: {found.Roles}");
        }

        // The versions differ in what they show of the role 'root'.
        foreach (var role in (await CallAsync<AuthRoleListResponse>(new AuthRoleListRequest())).Roles.Except(["root"]))
            lines.Add($"{role}: {(await CallAsync<AuthRoleGetResponse>(new AuthRoleGetRequest { Role = role })).Perm}");
        return lines;
    }

    public void Dispose() => _connection?.Dispose();

    /// <summary>etcd 3.4 has only some of the events of the compacted revision, so this begins after it.</summary>
    private async Task ListChangesAsync(List<string> lines)
    {
        await using var watch = await _connection!.OpenWatchAsync(_token);
        await watch.WriteAsync(new WatchRequest
        {
            CreateRequest = new() { Key = _zero, RangeEnd = _zero, StartRevision = _compacted + 1, PrevKv = true },
        });
        for (long reached = 0; reached < _lastPut;)
        {
            var response = (await watch.ReadAsync().WaitAsync(Connection.Deadline))!;
            Assert.False(response.Canceled, $"{response}");
            lines.AddRange(response.Events.Select(change => $"{change}"));
            reached = response.Events.LastOrDefault()?.Kv.ModRevision ?? reached;
        }
    }

    private async Task<string?> RefusalAsync(long revision, string? token) =>
        (await _connection!.CallAsync(new RangeRequest { Key = Key(), Revision = revision }, token)).Error?.Text;

    private Task<RangeResponse> ReadAsync(long revision) =>
        CallAsync<RangeResponse>(new RangeRequest { Key = _zero, RangeEnd = _zero, Revision = revision });

    private async Task<long> PutAsync() => (await CallAsync<PutResponse>(Put(Key()))).Header.Revision;

    private async Task<T> CallAsync<T>(IMessage request)
    {
        var answer = await _connection!.CallAsync(request, _token);
        Assert.True(answer.Error is null, $"{request.Descriptor.Name}: {answer.Error}");
        return (T)answer.Response!;
    }

    private IMessage Draw()
    {
        switch (_random.Next(20))
        {
            case 0 when _leases.Count > 1:
                var lease = _leases[_random.Next(_leases.Count)];
                _leases.Remove(lease);
                return new LeaseRevokeRequest { ID = lease };
            case 1:
                var prefix = $"k{_random.Next(100, 300)}";
                return new DeleteRangeRequest { Key = Bytes(prefix), RangeEnd = Bytes($"{prefix}z") };
            case < 4:
                return new DeleteRangeRequest { Key = Key() };
            case < 9:
                var keys = Enumerable.Range(0, _random.Next(2, 100)).Select(_ => Key()).Distinct();
                return new TxnRequest { Success = { keys.Select(key => new RequestOp { RequestPut = Put(key) }) } };
            default:
                return Put(Key());
        }
    }

    private ByteString Key() => _random.Next(3000) is var number && number % 50 == 0
        ? ByteString.CopyFrom(0xFF, 0, (byte)number)
        : Bytes($"k{number}");

    /// <summary>Some values are empty, and some take many pages.</summary>
    private PutRequest Put(ByteString key)
    {
        var value = new byte[_random.Next(200) == 0 ? _random.Next(100_000) : _random.Next(4) * _random.Next(150)];
        _random.NextBytes(value);
        var lease = _random.Next(10) == 0 ? _leases[_random.Next(_leases.Count)] : 0;
        return new PutRequest { Key = key, Value = ByteString.CopyFrom(value), Lease = lease };
    }
}
