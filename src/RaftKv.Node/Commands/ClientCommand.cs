using System.CommandLine;

namespace RaftKv.Node.Commands;

/// <summary><c>client</c>: reads and writes keys, and administers the cluster.</summary>
internal static class ClientCommand
{
    public static Command Create(ClientOptions options) => new("client", "Read and write keys; administer the cluster.")
    {
        options.Endpoints,
        options.AddressFile,
        options.Data,
        options.CaFile,
        options.CertFile,
        options.KeyFile,
            options.User,
        options.Cluster,
        options.Timeout,
        options.Group,
        JsonOutput.Option(),
        GetCommand.Create(options),
        WriteCommand.CreatePut(options),
        WriteCommand.CreateAppend(options),
        DeleteCommand.Create(options),
        SwapCommand.Create(options),
        ScanCommand.Create(options),
        TransactionCommand.Create(options),
        WatchCommand.Create(options),
        LeaseCommand.Create(options),
        LockCommand.Create(options),
        StatusCommand.Create(options),
        MemberCommand.CreateList(options),
        MemberCommand.Create(options),
        TransferCommand.Create(options),
        TrustCommand.Create(options),
        UserCommand.Create(new AuthCalls(options)),
        RoleCommand.Create(new AuthCalls(options)),
        AuthCommand.Create(new AuthCalls(options)),
        EndTokensCommand.Create(options),
        ShardsCommand.Create(options),
        DemoCommand.Create(options),
    };
}
