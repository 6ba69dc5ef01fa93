namespace RaftKv.Server;

/// <summary>The release of this code, so that an operator can follow an upgrade.</summary>
internal static class Release
{
    /// <summary>The version of the packages, such as 0.14.0.</summary>
    public static string Version { get; } = typeof(Release).Assembly.GetName().Version!.ToString(fieldCount: 3);
}
