using System.Text;
using System.Text.RegularExpressions;
using Google.Protobuf;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Etcd.Users;

/// <summary>Reads passwords that are hashed already, as etcd stores them.</summary>
internal static partial class BcryptHashes
{
    /// <summary>Decodes the field <c>hashedPassword</c>; <see langword="null"/> if it is not base64.</summary>
    public static byte[]? Decode(string base64)
    {
        var bytes = new byte[base64.Length];
        return Convert.TryFromBase64String(base64, bytes, out var length) ? bytes[..length] : null;
    }

    /// <summary>
    /// Whether a text is a hash with a cost from 4 to 16. Each step doubles the time of a login, during which all
    /// others wait.
    /// </summary>
    public static bool IsValid(byte[] hash) => Form().IsMatch(Encoding.Latin1.GetString(hash));

    /// <summary>The password with a hash. As in etcd, nothing matches a hash that is not valid.</summary>
    public static Password ToPassword(byte[] hash) =>
        new() { Hash = ByteString.CopyFrom(hash), IsBcrypt = IsValid(hash), Iterations = 1 };

    [GeneratedRegex(@"^\$2[aby]\$(0[4-9]|1[0-6])\$[./A-Za-z0-9]{53}\z")]
    private static partial Regex Form();
}
