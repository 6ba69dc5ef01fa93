using System.Runtime.CompilerServices;
using RaftKv.Etcd.Protocol;
using RaftKv.SystemTests.Node;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>Python's client <c>etcd3</c>, as Debian ships it, with a real member.</summary>
[Collection(nameof(EtcdProcesses))]
public sealed class PythonClientTests
{
    private const string Script = """
        import etcd3, sys
        client = etcd3.client(
            "127.0.0.1", int(sys.argv[1]), ca_cert=sys.argv[2], user="root", password="pw", timeout=60,
            grpc_options=[("grpc.enable_http_proxy", 0)])
        events, cancel = client.watch("k")
        client.put("k", "v", lease=client.lease(600))
        print("read", client.get("k")[0], "watched", next(events).value, "leader", client.status().leader.name)
        cancel()
        """;

    [Etcd3Fact]
    public async Task It_works_with_TLS_and_a_password()
    {
        using var directory = new TemporaryDirectory();
        using var certs = new ProgramProcess("certs", directory.File("pki"));
        Assert.Equal(0, await certs.ExitCodeAsync());
        using var member = new LoopbackMember("a", directory.Path);
        var port = LoopbackPorts.First(1);
        string[] tls =
        [
            $"--listen-client-urls=http://{member.ClientAddress},https://127.0.0.1:{port}",
            "--cert-file", directory.File("pki/node.crt"), "--key-file", directory.File("pki/node.key"),
        ];
        using var process = new ProgramProcess(["etcd", .. member.EtcdFlags([member]), .. tls]);
        await process.PrintsAsync("ready to serve");
        await EnableUsersAsync(member.ClientAddress);

        using var python = new ProgramProcess(
            ["/usr/bin/python3"], ["-c", Script, $"{port}", directory.File("pki/ca.crt")]);

        await python.PrintsAsync("read b'v' watched b'v' leader a");
    }

    private static async Task EnableUsersAsync(string address)
    {
        using var client = new GrpcClient(address);
        var user = new AuthUserAddRequest { Name = "root", Password = "pw" };
        var grant = new AuthUserGrantRoleRequest { User = "root", Role = "root" };
        await client.CallAsync("/etcdserverpb.Auth/UserAdd", user, AuthUserAddResponse.Parser);
        await client.CallAsync("/etcdserverpb.Auth/UserGrantRole", grant, AuthUserGrantRoleResponse.Parser);
        await client.CallAsync("/etcdserverpb.Auth/AuthEnable", new AuthEnableRequest(), AuthEnableResponse.Parser);
    }

    [AttributeUsage(AttributeTargets.Method)]
    private sealed class Etcd3FactAttribute : FactAttribute
    {
        public Etcd3FactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
            : base(file, line) =>
            Skip = Directory.Exists("/usr/lib/python3/dist-packages/etcd3") ? null : "python3-etcd3 is not installed.";
    }
}
