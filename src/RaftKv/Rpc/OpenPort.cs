namespace RaftKv.Rpc;

/// <summary>The rule for every port of a node: other machines need a certificate, unless that is waived.</summary>
internal static class OpenPort
{
    /// <summary>Why a node must not listen at an address; <see langword="null"/> if it may.</summary>
    /// <param name="address">The address, for the message.</param>
    /// <param name="isLoopback">Whether only this machine can reach it.</param>
    /// <param name="checksClients">Whether the port refuses clients without a trusted certificate.</param>
    /// <param name="isWaived">The setting <c>AllowPlaintext</c>.</param>
    /// <param name="how">How the user makes the port check clients.</param>
    public static string? Problem(
        object address, bool isLoopback, bool checksClients, bool isWaived,
        string how = "Give CaFile, CertFile, KeyFile and ClientCaFile (`raftkv certs` makes them)") =>
        isLoopback || checksClients || isWaived
            ? null
            : $"Other machines can reach {address}, and without TLS and client certificates everybody there could "
                + $"read and change everything. {how}. If you trust the network, or rely on passwords alone, set "
                + "AllowPlaintext to true. Certificates that you have given still encrypt then.";
}
