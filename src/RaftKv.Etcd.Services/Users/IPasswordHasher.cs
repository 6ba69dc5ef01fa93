using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Etcd.Users;

/// <summary>Hashes passwords. That is slow on purpose, so a real node does it off its loop.</summary>
internal interface IPasswordHasher
{
    /// <summary>Hashes a password with a new salt.</summary>
    Task<Password> HashAsync(string password, CancellationToken cancellationToken);

    /// <summary>Hashes a password of at most 72 bytes as etcd does, with a new salt.</summary>
    Task<ByteString> BcryptAsync(string password, CancellationToken cancellationToken);

    /// <summary>Checks a password. It takes as long for a user that has none, or that does not exist.</summary>
    Task<bool> MatchesAsync(string password, Password? expected, CancellationToken cancellationToken);
}
