namespace RaftKv.Classes;

/// <summary>
/// Declares the version of a replicated class. Raise it when a command changes what it does, and when commands or
/// stored fields come or go. The cluster begins a version when all its members have it.
/// </summary>
/// <param name="version">A number from 1 on.</param>
[AttributeUsage(AttributeTargets.Class)]
public sealed class ClassVersionAttribute(int version) : Attribute
{
    /// <summary>The newest version that this code can run. <see cref="Replicated.Version"/> may be older.</summary>
    public int Version { get; } = version;

    /// <summary>
    /// The oldest version whose behaviour this code still has. A server refuses the data of an older one, so nobody can
    /// skip a release. Default 0: it refuses none, also not the data of the class before it had a version.
    /// </summary>
    public int OldestVersion { get; set; }

    /// <summary>
    /// Whether an exception in a command stops the servers until new code repairs it. By default, the caller gets a
    /// <see cref="MethodFailedException"/>, and what the command has changed stays.
    /// </summary>
    public bool StopsOnException { get; set; }
}
