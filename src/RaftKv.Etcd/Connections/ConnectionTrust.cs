namespace RaftKv.Etcd.Connections;

/// <summary>The feature of a connection whose client has shown a certificate.</summary>
/// <param name="Ended">Ends when the port would refuse that certificate.</param>
internal sealed record ConnectionTrust(CancellationToken Ended);
