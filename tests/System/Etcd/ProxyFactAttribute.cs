using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>A test that needs a proxy and <c>etcdctl</c>; skipped where one of them is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProxyFactAttribute : FactAttribute
{
    public ProxyFactAttribute(string program, [CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line)
    {
        Program = program;
        Skip = Find(program) is null ? $"{program} is not installed." : Etcdctl.Missing;
    }

    public string Program { get; }

    /// <summary>Debian puts servers into a directory that only root has in its path.</summary>
    public static string? Find(string program) =>
        (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator).Append("/usr/sbin")
            .Select(directory => Path.Combine(directory, program)).FirstOrDefault(File.Exists);
}
