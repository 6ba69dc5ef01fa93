namespace RaftKv.Torture.Soak;

/// <summary>The memory limit of each member.</summary>
/// <param name="Megabytes">The limit.</param>
/// <param name="Cgroup">
/// A memory cgroup in which each member gets its own, as in a container. With <see langword="null"/>, only the runtime
/// is told the limit, so the soak must check the resident size itself.
/// </param>
internal sealed record MemoryLimit(int Megabytes, string? Cgroup)
{
    /// <summary>As in the node's <c>CollectorSettings</c>.</summary>
    private const long BesideHeapBytes = 128L << 20;

    public long Bytes => (long)Megabytes << 20;

    /// <summary>The heap that a node has in a container of this size.</summary>
    public long HeapBytes => Math.Min(Bytes / 4 * 3, Math.Max(Bytes - BesideHeapBytes, Bytes / 2));

    /// <summary>Whether a member without a cgroup gets <see cref="HeapBytes"/>, and not three quarters.</summary>
    public bool GivesHeapOfContainer { get; init; }

    /// <summary>Creates the cgroup of a member.</summary>
    /// <returns>Its directory; <see langword="null"/> without a <see cref="Cgroup"/>.</returns>
    public string? CreateGroup(string member)
    {
        if (Cgroup is null)
            return null;
        var group = Directory.CreateDirectory(Path.Combine(Cgroup, $"soak-{Environment.ProcessId}-{member}")).FullName;
        // The second name is that of cgroups version 1.
        var file = File.Exists(Path.Combine(group, "memory.max")) ? "memory.max" : "memory.limit_in_bytes";
        File.WriteAllText(Path.Combine(group, file), $"{Bytes}");
        return group;
    }
}
