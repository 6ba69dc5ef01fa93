using System.Net;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftKv.Client;
using RaftKv.Etcd;
using RaftKv.Extensions;
using Xunit;

namespace RaftKv.SystemTests.StateMachines;

/// <summary>Hosts with <c>AddRaftKvServer</c> in this process, on sockets and files.</summary>
public sealed class StoreHostTests : IDisposable
{
    private readonly HostRig _rig = new();

    private EtcdOptions Api => new() { EndPoint = new IPEndPoint(IPAddress.Loopback, _rig.SparePort) };

    public void Dispose() => _rig.Dispose();

    [Fact]
    public async Task The_Clerk_and_the_etcd_API_share_one_store_that_outlasts_a_stop()
    {
        var host = await StartAsync();
        await _rig.StartAsync(services => services.AddRaftKvServer(_rig.Section(2, members: 2, "Start=Auto")));
        await HostRig.UntilHealthyAsync(host);
        await host.Services.GetRequiredService<IClerk>().PutAsync("k", "v");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        var url = $"http://{Api.EndPoint}";

        Assert.Contains("\"value\":\"dg==\"", await PostAsync(http, $"{url}/v3/kv/range"), StringComparison.Ordinal);
        Assert.Contains(url, await PostAsync(http, $"{url}/v3/cluster/member/list"), StringComparison.Ordinal);
        await host.StopAsync();
        await Assert.ThrowsAsync<HttpRequestException>(() => PostAsync(http, $"{url}/v3/kv/range"));
        host.Dispose();
        Assert.Equal("v", await (await StartAsync()).Services.GetRequiredService<Clerk>().GetStringAsync("k"));

        Task<IHost> StartAsync() => _rig.StartAsync(
            services => services.AddRaftKvServer(_rig.Section(1, members: 2, "Start=Auto")).AddEtcdApi(Api));
    }

    [Fact]
    public async Task The_etcd_API_has_the_certificates_of_the_node()
    {
        var folder = _rig.Directory.File("certs");
        await HostRig.RunAsync("certs", folder);
        var section = _rig.Section(
            1, members: 1, "Start=Init", $"CaFile={folder}/ca.crt", $"CertFile={folder}/node.crt",
            $"KeyFile={folder}/node.key");
        var host = await _rig.StartAsync(services => services.AddRaftKvServer(section).AddEtcdApi(Api));
        await host.Services.GetRequiredService<Clerk>().PutAsync("k", "v");
        using var certificate = X509Certificate2.CreateFromPemFile($"{folder}/node.crt", $"{folder}/node.key");
        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Equals(shown) },
        });

        var answer = await PostAsync(http, $"https://{Api.EndPoint}/v3/kv/range");

        Assert.Contains("dg==", answer, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_survivor_recovers_in_its_own_program()
    {
        using (var survivor = await StartAsync(1, members: 2, "Start=Init"))
        using (await StartAsync(2, members: 2, "Start=Init"))
            await survivor.Services.GetRequiredService<Clerk>().PutAsync("k", "v");

        (await StartAsync(1, members: 1, "Start=RecoverWithDataLoss")).Dispose();

        var alone = await StartAsync(1, members: 1);
        Assert.Equal("v", await alone.Services.GetRequiredService<Clerk>().GetStringAsync("k"));

        Task<IHost> StartAsync(int id, int members, params string[] more) =>
            _rig.StartAsync(services => services.AddRaftKvServer(_rig.Section(id, members, more)));
    }

    [Theory]
    [InlineData("KeepShadow=true", "Raft:KeepShadow: applies only to a replicated class")]
    [InlineData("KeepHistoryMegabytes=32", "KeepHistoryMegabytes: applies only")]
    [InlineData("Start=AcceptReplay", "AcceptReplay applies only")]
    [InlineData("Permissions:Query:0=client", "users and roles")]
    [InlineData("MaxLogMegabytes=-1", "MaxLogMegabytes")]
    [InlineData("ListenAddress=0.0.0.0:7001", "without TLS")]
    [InlineData("MaxValueBytes=0", "Raft:MaxValueBytes: must be between 1 and")]
    [InlineData("MaxStoreMegabytes=much", "Raft:MaxStoreMegabytes must be a whole number")]
    [InlineData("MaxStoreMegabytes:1=1", "Raft:MaxStoreMegabytes must be a single value")]
    [InlineData("LeaseReads=yes", "Raft:LeaseReads must be true or false, but is 'yes'")]
    [InlineData("HeartbeatIntervalMs=600", "Raft:HeartbeatIntervalMs: must be at most half")]
    [InlineData("ValueMemoryMegabytes=1", "needs MaxStoreMegabytes")]
    [InlineData("MaxHistoryMegabytes=0", "only with AddEtcdApi")]
    [InlineData("CompareStatesSeconds=1", "needs AddEtcdApi")]
    [InlineData("DataDirectory=", "Raft:DataDirectory: is required")]
    [InlineData("Members=127.0.0.1:1", "Raft:Members must have an address for each id")]
    public async Task A_wrong_option_is_named(string option, string reason) => Assert.Contains(
        reason, await _rig.RefusalAsync(services => services.AddRaftKvServer(_rig.Section(1, members: 1, option))),
        StringComparison.Ordinal);

    [Fact]
    public async Task A_wrong_registration_is_named()
    {
        var section = _rig.Section(1, members: 1);
        var open = new EtcdOptions { EndPoint = new IPEndPoint(IPAddress.Any, _rig.SparePort) };

        var exposed = await _rig.RefusalAsync(services => services.AddRaftKvServer(section).AddEtcdApi(open));

        Assert.Contains("without TLS", exposed, StringComparison.Ordinal);
        AssertRefused("after AddRaftKvServer", services => services.AddEtcdApi(Api));
        AssertRefused("has a Clerk", services => services.AddRaftKv(_rig.AddressOf(2)).AddRaftKvServer(section));
    }

    private static void AssertRefused(string reason, Action<IServiceCollection> register) => Assert.Contains(
        reason, Assert.ThrowsAny<Exception>(() => register(new ServiceCollection())).Message, StringComparison.Ordinal);

    private static async Task<string> PostAsync(HttpClient http, string url)
    {
        using var response = await http.PostAsJsonAsync(url, new { key = "aw==" });
        return await response.Content.ReadAsStringAsync();
    }
}
