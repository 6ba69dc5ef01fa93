using RaftKv.Client;
using RaftKv.Rpc;

namespace Samples;

/// <summary>Connects with certificates.</summary>
internal static class Tls
{
    public static async Task RunAsync(string[] args)
    {
        await using var clerk = RaftKvClient.Connect(RaftKvClient.Options("db1.example:7001") with
        {
            OperationTimeout = TimeSpan.FromSeconds(5),
            Tls = new TlsOptions { CaFile = "ca.crt", CertFile = "alice.crt", KeyFile = "alice.key" },
        });
    }
}
