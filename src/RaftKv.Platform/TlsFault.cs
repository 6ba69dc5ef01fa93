namespace RaftKv.Platform;

/// <summary>How TLS has made a connection fail. A greater value says more about the cause.</summary>
internal enum TlsFault : byte
{
    /// <summary>Nothing points at TLS.</summary>
    None,

    /// <summary>The handshake has failed, or the server has hung up before any answer.</summary>
    Mismatch,

    /// <summary>This side refuses the peer's certificate.</summary>
    RefusedCertificate,

    /// <summary>This side refuses the peer's certificate, because it or its issuer has expired.</summary>
    ExpiredCertificate,
}
