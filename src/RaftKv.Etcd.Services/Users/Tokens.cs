using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Etcd.Users;

/// <summary>
/// Tokens of the form <c>NAME.EXPIRY.SIGNATURE</c>. Every member accepts them, because the cluster stores the secret
/// that signs them. A token ends with the user, with its password, and with that secret. It outlives its expiry
/// while it is used, see <see cref="TokenUses"/>.
/// </summary>
internal static class Tokens
{
    private const string Scheme = "Bearer ";

    public static EtcdException Invalid() => EtcdException.Of(GrpcStatus.Unauthenticated, "invalid auth token");

    public static string Create(UserStore store, User user, DateTimeOffset until)
    {
        var expiry = (until.ToUnixTimeMilliseconds() + 999) / 1000;
        var text = string.Create(CultureInfo.InvariantCulture, $"{NameOf(user)}.{expiry}");
        return $"{text}.{Sign(text, store, user)}";
    }

    /// <param name="store">The users.</param>
    /// <param name="userOf">Finds one of them by name.</param>
    /// <param name="token">The token.</param>
    /// <param name="now">The time; <see langword="null"/> if the token is alive whatever its expiry is.</param>
    /// <param name="mayHaveScheme">Whether the token may follow the word <c>Bearer</c>.</param>
    /// <returns>The user; <see langword="null"/> if the token is not valid, or not any more.</returns>
    public static User? Find(
        UserStore store, Func<string, User?> userOf, string token, DateTimeOffset? now, bool mayHaveScheme = true)
    {
        var signed = token.LastIndexOf('.');
        var name = signed > 0 ? token.LastIndexOf('.', signed - 1) : -1;
        if (name < 0
            || !long.TryParse(token.AsSpan(name + 1, signed - name - 1), CultureInfo.InvariantCulture, out var expiry)
            || expiry <= now?.ToUnixTimeSeconds())
            return null;
        // One name can be the escaped form of another. The signature tells them apart.
        var shown = token[..name];
        return IfSignedFor(shown) ?? IfSignedFor(Uri.UnescapeDataString(shown))
            // The scheme comes last, because a user's name may begin with the same word.
            ?? (mayHaveScheme && shown.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase)
                ? Find(store, userOf, token[Scheme.Length..], now, mayHaveScheme: false)
                : null);

        User? IfSignedFor(string candidate)
        {
            // A user without a password gets no token. Only the secret would sign it, and an imported one may be known.
            if (userOf(candidate) is not { Password.Hash.Length: > 0 } user || NameOf(user) != shown)
                return null;
            var given = Encoding.UTF8.GetBytes(token[(signed + 1)..]);
            var expected = Encoding.UTF8.GetBytes(Sign(token[..signed], store, user));
            return CryptographicOperations.FixedTimeEquals(given, expected) ? user : null;
        }
    }

    /// <summary>A token is sent as a header, which has printable ASCII only and loses a space at its start.</summary>
    private static string NameOf(User user) =>
        user.Name.AsSpan().ContainsAnyExceptInRange(' ', '~') || user.Name.StartsWith(' ')
            ? Uri.EscapeDataString(user.Name)
            : user.Name;

    private static string Sign(string text, UserStore store, User user)
    {
        byte[] key = [.. store.Secret.Span, .. user.Password is { } password ? password.Hash.Span : default];
        return Base64Url.EncodeToString(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)));
    }
}
