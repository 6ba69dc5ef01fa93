namespace RaftKv.Consensus;

/// <summary>
/// The versions of a stored format that this program can read. It writes the newest. Every new version must be able to
/// read the data of all releases. On any other version the program must stop, because guessing or skipping would make
/// replicas differ.
/// </summary>
internal readonly record struct FormatVersions(int Oldest, int Newest)
{
    /// <summary>Why this program cannot read a version, and what to do; <see langword="null"/> if it can.</summary>
    public string? Problem(int found)
    {
        if (found >= Oldest && found <= Newest)
            return null;
        var known = Oldest == Newest ? $"version {Newest}" : $"versions {Oldest} to {Newest}";
        var advice = found > Newest
            ? "Start the newer release that wrote it."
            : $"Upgrade in two steps: first start a release that reads versions {found} and {Newest}.";
        return $"it has format version {found}, and this program reads {known}. {advice}";
    }
}
