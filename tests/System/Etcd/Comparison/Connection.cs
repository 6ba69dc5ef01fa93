using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>Makes any call of etcd's API over gRPC or JSON, and checks the form of the answer.</summary>
internal sealed partial class Connection(string endpoint) : IDisposable
{
    private const int PrefixBytes = 5;

    /// <summary>How long a server may take before its answer counts as missing.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private static readonly JsonFormatter _plain =
        new(JsonFormatter.Settings.Default.WithPreserveProtoFieldNames(true));

    private static readonly JsonFormatter _numeric =
        new(JsonFormatter.Settings.Default.WithFormatEnumsAsIntegers(true));

    /// <summary>The service, the method and the path for JSON of each request.</summary>
    private static readonly Dictionary<string, string[]> _routes = """
        Range KV/Range kv/range, Put KV/Put kv/put, DeleteRange KV/DeleteRange kv/deleterange, Txn KV/Txn kv/txn,
        Compaction KV/Compact kv/compaction, Watch Watch/Watch watch,
        LeaseGrant Lease/LeaseGrant lease/grant, LeaseRevoke Lease/LeaseRevoke lease/revoke,
        LeaseKeepAlive Lease/LeaseKeepAlive lease/keepalive, LeaseLeases Lease/LeaseLeases lease/leases,
        LeaseTimeToLive Lease/LeaseTimeToLive lease/timetolive,
        MemberAdd Cluster/MemberAdd cluster/member/add, MemberRemove Cluster/MemberRemove cluster/member/remove,
        MemberList Cluster/MemberList cluster/member/list, MemberUpdate Cluster/MemberUpdate cluster/member/update,
        MemberPromote Cluster/MemberPromote cluster/member/promote, Status Maintenance/Status maintenance/status,
        HashKV Maintenance/HashKV maintenance/hashkv, Defragment Maintenance/Defragment maintenance/defragment,
        MoveLeader Maintenance/MoveLeader maintenance/transfer-leadership,
        Lock Lock/Lock lock/lock, Unlock Lock/Unlock lock/unlock,
        Campaign Election/Campaign election/campaign, Proclaim Election/Proclaim election/proclaim,
        Leader Election/Leader election/leader, Resign Election/Resign election/resign,
        AuthEnable Auth/AuthEnable auth/enable, AuthDisable Auth/AuthDisable auth/disable,
        AuthStatus Auth/AuthStatus auth/status, Authenticate Auth/Authenticate auth/authenticate,
        AuthUserAdd Auth/UserAdd auth/user/add, AuthUserGet Auth/UserGet auth/user/get,
        AuthUserList Auth/UserList auth/user/list, AuthUserDelete Auth/UserDelete auth/user/delete,
        AuthUserChangePassword Auth/UserChangePassword auth/user/changepw,
        AuthUserGrantRole Auth/UserGrantRole auth/user/grant, AuthUserRevokeRole Auth/UserRevokeRole auth/user/revoke,
        AuthRoleAdd Auth/RoleAdd auth/role/add, AuthRoleGet Auth/RoleGet auth/role/get,
        AuthRoleList Auth/RoleList auth/role/list, AuthRoleDelete Auth/RoleDelete auth/role/delete,
        AuthRoleGrantPermission Auth/RoleGrantPermission auth/role/grant,
        AuthRoleRevokePermission Auth/RoleRevokePermission auth/role/revoke
        """.Split(',', StringSplitOptions.TrimEntries).Select(route => route.Split(' '))
        .ToDictionary(route => $"{route[0]}Request");

    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://{endpoint}"), Timeout = Deadline };
    private readonly GrpcClient _streams = new(endpoint);

    /// <exception cref="InvalidDataException">The answer does not have etcd's form.</exception>
    public async Task<Answer> CallAsync(IMessage request, string? token, Transport transport = Transport.Grpc)
    {
        if (transport == Transport.Grpc)
            return await CallGrpcAsync(request, token);

        await using var answers = PostAsync(request, token, transport).GetAsyncEnumerator();
        return await answers.MoveNextAsync() ? answers.Current : throw new InvalidDataException("The body is empty.");
    }

    public Task<GrpcClient.Stream<WatchResponse>> OpenWatchAsync(string? token) =>
        _streams.OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser, token is null ? [] : [("token", token)]);

    /// <summary>The first response of <c>Election.Observe</c>.</summary>
    public async Task<Answer> ObserveAsync(LeaderRequest request, string? token)
    {
        await using var stream = await _streams.OpenAsync(
            "/v3electionpb.Election/Observe", LeaderResponse.Parser, token is null ? [] : [("token", token)]);
        await stream.WriteAsync(request);
        stream.EndRequests();
        return new Answer(await stream.ReadAsync().WaitAsync(Deadline), null);
    }

    /// <summary>Makes a call by JSON. Each line of the body is an answer.</summary>
    public async IAsyncEnumerable<Answer> PostAsync(IMessage request, string? token, Transport transport)
    {
        using var message = new HttpRequestMessage(HttpMethod.Post, $"/v3/{_routes[request.Descriptor.Name][2]}")
        {
            Content = new StringContent(transport == Transport.Json
                ? _plain.Format(request) : QuotedNumber().Replace(_numeric.Format(request), "$1$2")),
        };
        if (token is not null)
            message.Headers.TryAddWithoutValidation("Authorization", token);
        using var response = await _http.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
        using var body = new StreamReader(await response.Content.ReadAsStreamAsync());
        var isStream = request is WatchRequest or LeaseKeepAliveRequest;
        if (!isStream)
            yield return Parse(await body.ReadToEndAsync(), ResponseOf(request), (int)response.StatusCode, isStream);
        while (await body.ReadLineAsync() is { } line)
            yield return Parse(line, ResponseOf(request), (int)response.StatusCode, isStream);
    }

    public void Dispose()
    {
        _http.Dispose();
        _streams.Dispose();
    }

    private static MessageDescriptor ResponseOf(IMessage request) =>
        request.Descriptor.File.FindTypeByName<MessageDescriptor>($"{request.Descriptor.Name[..^7]}Response");

    /// <summary>Reads an answer, and writes it again to check its names, its quotes and what it leaves out.</summary>
    private static Answer Parse(string text, MessageDescriptor type, int status, bool isStream)
    {
        var json = JsonNode.Parse(text)!;
        Answer answer;
        JsonNode proper;
        if (isStream && json["error"] is { } failure)
        {
            answer = new EtcdError((int)failure["grpc_code"]!, (string)failure["message"]!);
            var (code, reason) = (answer.Error!.Code, answer.Error.Text);
            using var named = new HttpResponseMessage((HttpStatusCode)HttpStatusOf(code));
            proper = new JsonObject
            {
                ["error"] = new JsonObject
                {
                    ["grpc_code"] = code,
                    ["http_code"] = HttpStatusOf(code),
                    ["message"] = reason,
                    ["http_status"] = named.ReasonPhrase,
                },
            };
        }
        else if (status != 200)
        {
            answer = new EtcdError((int?)json["code"] ?? 0, (string?)json["message"] ?? "");
            var (code, reason) = (answer.Error!.Code, answer.Error.Text);
            proper = new JsonObject { ["error"] = reason, ["message"] = reason, ["code"] = code };
        }
        else
        {
            answer = new Answer(JsonParser.Default.Parse(isStream ? json["result"]!.ToJsonString() : text, type), null);
            proper = JsonNode.Parse(_plain.Format(answer.Response))!;
            proper = isStream ? new JsonObject { ["result"] = proper } : proper;
        }

        return JsonNode.DeepEquals(json, proper) && status == HttpStatusOf(answer.Error?.Code ?? 0) ? answer
            : throw new InvalidDataException($"Status {status} with {text} is not the form of {proper.ToJsonString()}");
    }

    private static int HttpStatusOf(int code) => code switch
    {
        0 => 200,
        EtcdError.InvalidArgument or EtcdError.OutOfRange => 400,
        EtcdError.Unauthenticated => 401,
        EtcdError.Denied => 403,
        EtcdError.NotFound => 404,
        EtcdError.FailedPrecondition => 412,
        _ => 500,
    };

    [GeneratedRegex("""("(?:ID|TTL|limit|rev|version|watchId|\w*[lL]ease|\w*[rR]evision)": )"(-?\d+)" ?""")]
    private static partial Regex QuotedNumber();

    private async Task<Answer> CallGrpcAsync(IMessage request, string? token)
    {
        var frame = new byte[PrefixBytes + request.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - PrefixBytes);
        request.WriteTo(frame.AsSpan(PrefixBytes));
        var path = $"/{request.Descriptor.File.Package}.{_routes[request.Descriptor.Name][1]}";
        using var message = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(frame) { Headers = { ContentType = new("application/grpc") } },
        };
        if (token is not null)
            message.Headers.TryAddWithoutValidation("token", token);
        using var response = await _http.SendAsync(message);
        var body = await response.Content.ReadAsByteArrayAsync();
        var end = response.TrailingHeaders.Contains("grpc-status") ? response.TrailingHeaders : response.Headers;
        return int.Parse(end.GetValues("grpc-status").Single(), CultureInfo.InvariantCulture) is not 0 and var code
            ? new EtcdError(code, Uri.UnescapeDataString(end.GetValues("grpc-message").Single()))
            : new Answer(ResponseOf(request).Parser.ParseFrom(body.AsSpan(PrefixBytes)), null);
    }
}
