using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.Platform;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>Takes the place of PBKDF2. It costs simulated time instead of CPU time, and hides nothing.</summary>
internal sealed class QuickHasher(NodePlatform platform, Func<ulong> salt) : IPasswordHasher
{
    public static readonly TimeSpan UsualDuration = TimeSpan.FromMilliseconds(3);

    private int _running;

    public bool IsBusy => _running > 0;

    public TimeSpan Duration { get; init; } = UsualDuration;

    /// <summary>How many bcrypt hashes were made.</summary>
    public int BcryptHashes { get; private set; }

    public async Task<Password> HashAsync(string password, CancellationToken cancellationToken)
    {
        await WorkAsync(cancellationToken);
        var drawn = ByteString.CopyFromUtf8($"{salt()} ");
        return new Password { Salt = drawn, Iterations = 1, Hash = Hash(drawn, password) };
    }

    public Task<ByteString> BcryptAsync(string password, CancellationToken cancellationToken)
    {
        BcryptHashes++;
        return Task.FromResult(InFormOfBcrypt(password));
    }

    public async Task<bool> MatchesAsync(string password, Password? expected, CancellationToken cancellationToken)
    {
        await WorkAsync(cancellationToken);
        return expected is not null
            && expected.Hash == (expected.IsBcrypt ? InFormOfBcrypt(password) : Hash(expected.Salt, password));
    }

    /// <summary>A text that an import takes for a bcrypt hash.</summary>
    public static ByteString InFormOfBcrypt(string password)
    {
        var digits = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(password)));
        return ByteString.CopyFromUtf8($"$2a$04${digits[..53]}");
    }

    /// <summary>Like a real hash, it is never empty. An empty one stands for a password that nothing matches.</summary>
    private static ByteString Hash(ByteString salt, string password) =>
        ByteString.CopyFromUtf8($"#{salt.ToStringUtf8()}{password}");

    private async Task WorkAsync(CancellationToken cancellationToken)
    {
        _running++;
        try
        {
            await Task.Delay(Duration, platform.Time, cancellationToken);
        }
        finally
        {
            _running--;
        }
    }
}
