using RaftKv.Client;
using RaftKv.Rpc;

namespace Samples;

/// <summary>Writes a key and reads it, with the certificates in the current directory.</summary>
internal static class Tls
{
    public static async Task RunAsync(string[] args)
    {
        const string Store = "db1.example:7001,db2.example:7001,db3.example:7001";
        await using var clerk = RaftKvClient.Connect(RaftKvClient.Options(Store) with
        {
            OperationTimeout = TimeSpan.FromSeconds(5),
            Tls = new TlsOptions { CaFile = "ca.crt", CertFile = "alice.crt", KeyFile = "alice.key" },
        });

        // The first operation connects, so only that shows whether the certificates fit.
        await clerk.PutAsync("greeting", "hello");
        Console.WriteLine(await clerk.GetStringAsync("greeting"));
    }
}
