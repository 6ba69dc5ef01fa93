using RaftKv.Rpc;

namespace RaftKv.Hosting.Sockets;

/// <summary>What the files of <see cref="TlsOptions"/> contain. A file that is not set is empty.</summary>
internal sealed record TlsTexts(string Ca, string ClientCa, string Cert, string Key, string DialCert, string DialKey)
{
    public (string Members, string Clients) Authorities => (Ca, ClientCa);

    public static TlsTexts Read(TlsOptions options) => new(
        Read(options.CaFile), Read(options.ClientCaFile), Read(options.CertFile), Read(options.KeyFile),
        Read(options.DialCertFile), Read(options.DialKeyFile));

    /// <summary>A record would print the private keys.</summary>
    public override string ToString() => nameof(TlsTexts);

    private static string Read(string file) => file.Length == 0 ? "" : File.ReadAllText(file);
}
