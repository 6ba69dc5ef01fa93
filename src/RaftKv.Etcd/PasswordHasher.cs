using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;

namespace RaftKv.Etcd;

/// <summary>
/// Hashes passwords slowly, so that a stolen hash cannot be tried with many passwords. <c>etcdctl</c> logs in for each
/// command, so this process remembers the passwords that it has seen, as hashes with a key that only it knows.
/// </summary>
/// <param name="cost">The cost of bcrypt. Each step above the least one also doubles the work of PBKDF2.</param>
internal sealed class PasswordHasher(int cost = PasswordHasher.LeastCost) : IPasswordHasher
{
    /// <summary>etcd's default.</summary>
    public const int LeastCost = 10;

    private const int SaltBytes = 16;
    private const int HashBytes = 32;

    /// <summary>As in ASP.NET Core Identity. It can grow, because each hash has its own.</summary>
    private const int LeastIterations = 100_000;

    /// <summary>The most passwords to remember.</summary>
    private const int MaxSeen = 10_000;

    /// <summary>How long a wrong password takes if the right one is known. This slows down those who guess.</summary>
    private static readonly TimeSpan _penalty = TimeSpan.FromMilliseconds(100);

    private static readonly byte[] _ownKey = RandomNumberGenerator.GetBytes(HashBytes);
    private static readonly ConcurrentDictionary<ByteString, byte[]> _seen = new();

    // One at a time: clients that try passwords must not take the processor from the node.
    private static readonly SemaphoreSlim _turn = new(1);
    private readonly Password _nobody = new()
    {
        Salt = ByteString.CopyFrom(new byte[SaltBytes]),
        Iterations = LeastIterations << (cost - LeastCost),
    };

    private int Iterations => _nobody.Iterations;

    public async Task<Password> HashAsync(string password, CancellationToken cancellationToken)
    {
        var salt = RandomNumberGenerator.GetBytes(SaltBytes);
        byte[] hash = [];
        await InTurnAsync(
            () => Task.Run(() => hash = Derive(password, salt, Iterations), cancellationToken), cancellationToken);
        var hashed = new Password
        {
            Salt = ByteString.CopyFrom(salt),
            Iterations = Iterations,
            Hash = ByteString.CopyFrom(hash),
        };
        Remember(hashed, QuickHash(password));
        return hashed;
    }

    public async Task<ByteString> BcryptAsync(string password, CancellationToken cancellationToken)
    {
        var hash = "";
        await InTurnAsync(
            () => Task.Run(() => hash = BCrypt.Net.BCrypt.HashPassword(password, cost), cancellationToken),
            cancellationToken);
        return ByteString.CopyFromUtf8(hash);
    }

    public async Task<bool> MatchesAsync(
        string password, Password? expected, CancellationToken cancellationToken)
    {
        var quick = QuickHash(password);
        if (expected is not null && _seen.TryGetValue(expected.Hash, out var right))
        {
            if (CryptographicOperations.FixedTimeEquals(quick, right))
                return true;
            await InTurnAsync(() => Task.Delay(_penalty, cancellationToken), cancellationToken);
            return false;
        }

        var isRight = false;
        await InTurnAsync(
            () => Task.Run(() => isRight = Matches(password, expected ?? _nobody), cancellationToken),
            cancellationToken);
        if (expected is null || !isRight)
            return false;
        Remember(expected, quick);
        return true;
    }

    private static byte[] QuickHash(string password) => HMACSHA256.HashData(_ownKey, Encoding.UTF8.GetBytes(password));

    private static void Remember(Password password, byte[] quick)
    {
        if (_seen.Count >= MaxSeen)
            _seen.Clear();
        _seen[password.Hash] = quick;
    }

    private static bool Matches(string password, Password expected) => expected.IsBcrypt
        ? BCrypt.Net.BCrypt.Verify(password, expected.Hash.ToStringUtf8())
        : CryptographicOperations.FixedTimeEquals(
            Derive(password, expected.Salt.Span, expected.Iterations), expected.Hash.Span);

    private static byte[] Derive(string password, ReadOnlySpan<byte> salt, int iterations) =>
        Rfc2898DeriveBytes.Pbkdf2(password, salt, iterations, HashAlgorithmName.SHA512, HashBytes);

    private static async Task InTurnAsync(Func<Task> run, CancellationToken cancellationToken)
    {
        await _turn.WaitAsync(cancellationToken);
        try
        {
            await run();
        }
        finally
        {
            _turn.Release();
        }
    }
}
