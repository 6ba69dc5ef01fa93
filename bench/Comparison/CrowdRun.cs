using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using static RaftKv.Bench.Comparison.EtcdServers;

namespace RaftKv.Bench.Comparison;

/// <summary>Measures three members with default options under many callers, watchers or leases, and with TLS.</summary>
/// <param name="command">The command that takes etcd's flags.</param>
internal sealed class CrowdRun(string[] command)
{
    private const int Crowd = 1_000;
    private const int Connections = 100;
    private const int WatchStreams = 10;
    private const int TtlSeconds = 600;

    private static readonly TimeSpan _duration = TimeSpan.FromSeconds(3);

    public static IReadOnlyList<string> Parts { get; } = ["crowd", "events", "fleet", "tls"];

    public async IAsyncEnumerable<Row> MeasureAsync(string[] parts, string[] operations)
    {
        foreach (var part in Parts.Intersect(parts))
        {
            using var members = new Members(command, hasTls: part == "tls");
            var leader = await members.FindLeaderAsync();
            if (part == "events")
                yield return new($"a put and its events, {Crowd} watchers", await WatchAsync(members, leader));
            else if (part == "fleet")
                yield return new($"renewal, 500 a second on {Crowd} connections", await RenewAsync(members));
            foreach (var what in part is "crowd" or "tls" ? operations : [])
            {
                yield return part == "tls"
                    ? new($"{what}, 64 callers, TLS", await CallAsync(members, leader, what, 64, connections: 1))
                    : new($"{what}, {Crowd} callers", await CallAsync(members, leader, what, Crowd, Connections));
            }
        }
    }

    private static Task<PutResponse> PutAsync(GrpcClient client, int key) => client.CallAsync(
        "/etcdserverpb.KV/Put",
        new PutRequest { Key = Bytes($"key{key}"), Value = Google.Protobuf.ByteString.CopyFrom(Load.Value) },
        PutResponse.Parser);

    private static Task<double[]> CallAsync(Members members, int leader, string what, int callers, int connections)
    {
        GrpcClient[] clients = [.. Enumerable.Range(0, connections).Select(_ => members.Connect(leader))];
        return Load.MeasureAsync(members.Servers, what == "put" ? Put : Get, callers, _duration);

        Task Put(int caller) => PutAsync(clients[caller % connections], caller);

        Task Get(int caller) => clients[caller % connections].CallAsync(
            "/etcdserverpb.KV/Range", new RangeRequest { Key = Bytes($"key{caller}") }, RangeResponse.Parser);
    }

    private static async Task<double[]> WatchAsync(Members members, int leader)
    {
        var writer = members.Connect(leader);
        var streams = await Task.WhenAll(Enumerable.Range(0, WatchStreams).Select(async _ =>
        {
            var stream = await members.Connect(leader).OpenAsync("/etcdserverpb.Watch/Watch", WatchResponse.Parser);
            for (var watch = 0; watch < Crowd / WatchStreams; watch++)
                await stream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Bytes("key0") } });
            await ReadAsync(stream, response => response.Created);
            return stream;
        }));
        return await Load.MeasureAsync(members.Servers, PutAndReadAsync, callers: 1, _duration);

        async Task PutAndReadAsync(int caller)
        {
            await PutAsync(writer, caller);
            await Task.WhenAll(streams.Select(stream => ReadAsync(stream, response => response.Events.Count == 1)));
        }

        static async Task ReadAsync(GrpcClient.Stream<WatchResponse> stream, Func<WatchResponse, bool> isRight)
        {
            for (var watch = 0; watch < Crowd / WatchStreams; watch++)
            {
                if (await stream.ReadAsync() is not { } response || !isRight(response))
                    throw new InvalidOperationException("A watch has got a wrong response.");
            }
        }
    }

    /// <summary>Each connection has one lease. The times of the row include its pause between two renewals.</summary>
    private static async Task<double[]> RenewAsync(Members members)
    {
        var period = TimeSpan.FromSeconds(2);
        var streams = new GrpcClient.Stream<LeaseKeepAliveResponse>[Crowd];
        await Parallel.ForAsync(0, Crowd, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (number, _) =>
        {
            var client = members.Connect(number % members.Servers.Members.Length);
            var grant = new LeaseGrantRequest { ID = number + 1, TTL = TtlSeconds };
            await client.CallAsync("/etcdserverpb.Lease/LeaseGrant", grant, LeaseGrantResponse.Parser);
            streams[number] = await client.OpenAsync(
                "/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveResponse.Parser);
        });
        return await Load.MeasureAsync(members.Servers, RenewOnceAsync, Crowd, 2 * period);

        async Task RenewOnceAsync(int number)
        {
            var end = Task.Delay(period);
            await Task.Delay(period * number / Crowd);
            await streams[number].WriteAsync(new LeaseKeepAliveRequest { ID = number + 1 });
            if (await streams[number].ReadAsync() is not { TTL: TtlSeconds })
                throw new InvalidOperationException("A lease was not renewed.");
            await end;
        }
    }

    private sealed class Members : IDisposable
    {
        private readonly List<GrpcClient> _clients = [];
        private readonly X509Certificate2? _certificate;

        public Members(string[] command, bool hasTls)
        {
            Servers = new LoopbackCluster(3, hasTls ? "https" : "http");
            var (certificate, key) = (Path.Combine(Servers.Directory, "crt"), Path.Combine(Servers.Directory, "key"));
            _certificate = hasTls ? WriteCertificate(certificate, key) : null;
            string[] flags = hasTls ? ["--cert-file", certificate, "--key-file", key] : [];
            foreach (var member in Servers.Members)
                member.Start([.. command, .. member.EtcdFlags(Servers.Members), .. flags]);
        }

        public LoopbackCluster Servers { get; }

        public GrpcClient Connect(int member)
        {
            var tls = _certificate is null ? null : new SslClientAuthenticationOptions
            {
                RemoteCertificateValidationCallback = (_, shown, _, _) => _certificate.Equals(shown),
            };
            var client = new GrpcClient(Servers.Members[member].ClientAddress, tls);
            lock (_clients)
                _clients.Add(client);
            return client;
        }

        public async Task<int> FindLeaderAsync()
        {
            GrpcClient[] clients = [.. Enumerable.Range(0, Servers.Members.Length).Select(Connect)];
            var leader = -1;
            await Eventually.HoldsAsync("a member leads", async () =>
            {
                try
                {
                    await Task.WhenAll(clients.Select(client => PutAsync(client, 0)));
                    var all = await Task.WhenAll(clients.Select(client => client.CallAsync(
                        "/etcdserverpb.Maintenance/Status", new StatusRequest(), StatusResponse.Parser)));
                    leader = Array.FindIndex(all, status => status.Leader == status.Header.MemberId);
                }
                catch (Exception failure) when (failure is HttpRequestException or IOException)
                {
                    // A member does not serve yet.
                }

                return leader >= 0;
            });
            return leader;
        }

        public void Dispose()
        {
            _clients.ForEach(client => client.Dispose());
            _certificate?.Dispose();
            Servers.Dispose();
        }

        private static X509Certificate2 WriteCertificate(string path, string keyPath)
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var request = new CertificateRequest("CN=bench", key, HashAlgorithmName.SHA256);
            var names = new SubjectAlternativeNameBuilder();
            names.AddIpAddress(System.Net.IPAddress.Loopback);
            request.CertificateExtensions.Add(names.Build());
            var now = DateTimeOffset.UtcNow;
            var certificate = request.CreateSelfSigned(now.AddHours(-1), now.AddDays(90));
            File.WriteAllText(path, certificate.ExportCertificatePem());
            File.WriteAllText(keyPath, key.ExportPkcs8PrivateKeyPem());
            return certificate;
        }
    }
}
