using System.Text;
using RaftKv.Storage;

namespace RaftKv.Node.Startup;

/// <summary>The rules for the name of a cluster, wherever a user gives it.</summary>
internal static class ClusterName
{
    /// <summary>Why a name cannot be used; <see langword="null"/> if it can.</summary>
    public static string? Problem(string name) =>
        string.IsNullOrWhiteSpace(name) ? "is empty."
        : name.Any(char.IsControl) ? "has a control character, such as a line break."
        : Encoding.UTF8.GetByteCount(name) is > StorageIdentity.MaxClusterIdBytes and var bytes
            ? $"has {bytes} bytes; the limit is {StorageIdentity.MaxClusterIdBytes}."
            : null;
}
