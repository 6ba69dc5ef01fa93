using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.Platform;

namespace RaftKv.Sim.Etcd;

/// <summary>Takes the place of PBKDF2. It costs simulated time instead of CPU time, and hides nothing.</summary>
internal sealed class QuickHasher(NodePlatform platform, Func<ulong> salt) : IPasswordHasher
{
    private static readonly TimeSpan _duration = TimeSpan.FromMilliseconds(3);

    public async Task<Password> HashAsync(string password, CancellationToken cancellationToken)
    {
        await Task.Delay(_duration, platform.Time, cancellationToken);
        var drawn = ByteString.CopyFromUtf8($"{salt()} ");
        return new Password { Salt = drawn, Iterations = 1, Hash = Hash(drawn, password) };
    }

    public async Task<bool> MatchesAsync(string password, Password? expected, CancellationToken cancellationToken)
    {
        await Task.Delay(_duration, platform.Time, cancellationToken);
        return expected is not null && expected.Hash == Hash(expected.Salt, password);
    }

    /// <summary>Like a real hash, it is never empty. An empty one stands for a password that nothing matches.</summary>
    private static ByteString Hash(ByteString salt, string password) =>
        ByteString.CopyFromUtf8($"#{salt.ToStringUtf8()}{password}");
}
