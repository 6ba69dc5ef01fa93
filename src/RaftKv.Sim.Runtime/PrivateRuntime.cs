namespace RaftKv.Sim.Runtime;

/// <summary>
/// A copy of the installed runtime with hooks for a simulator. The copy stands in a cache folder, consists mostly of
/// links, and is made when it is first needed.
/// </summary>
internal static class PrivateRuntime
{
    /// <summary>The most processes that can have timers at the same time.</summary>
    public const int MaxProcesses = 256;

    /// <summary>The name of the class whose fields the simulator fills.</summary>
    public const string HookClassName = HookClass.Name;

    private const string Framework = InstalledRuntimes.Core;

    /// <summary>Refuses other systems. Call it before any long preparation.</summary>
    /// <exception cref="PlatformNotSupportedException">This is not Linux.</exception>
    public static void RequireLinux()
    {
        if (!OperatingSystem.IsLinux())
            throw new PlatformNotSupportedException(
                "The simulator runs unmodified programs on Linux only. Use WSL, a container or a virtual machine.");
    }

    /// <summary>Makes the copy, unless there is one.</summary>
    /// <param name="progress">Receives a line if the copy has to be made.</param>
    /// <param name="programs">The programs that choose the version of .NET; null: that of this process.</param>
    /// <returns>The program that starts .NET programs on the copy, like <c>dotnet</c>.</returns>
    /// <exception cref="PlatformNotSupportedException">This is not Linux.</exception>
    /// <exception cref="RuntimeChangedException">The installed runtime has changed too much.</exception>
    public static string Prepare(Action<string>? progress = null, IEnumerable<string>? programs = null)
    {
        RequireLinux();
        var major = InstalledRuntimes.MajorFor(programs ?? []);
        var installed = InstalledRuntimes.Find(Framework, major)
            ?? throw new PlatformNotSupportedException($"{InstalledRuntimes.Root} does not have .NET {major}.");
        var version = Path.GetFileName(installed);
        var name = $"{version}-{Cache.KeyOf(Cache.PatcherVersion, installed)[..8]}";
        return Path.Combine(Cache.Folder(name, Fill), "dotnet");

        void Fill(string draft)
        {
            progress?.Invoke(
                $"Preparing a private copy of .NET {version} in {Path.Combine(Cache.Root, name)} (only once).");
            Build(InstalledRuntimes.Root, version, draft);
        }
    }

    /// <summary>Returns the folders of all frameworks, that of the core library first.</summary>
    /// <param name="dotnet">The result of <see cref="Prepare"/>.</param>
    public static IReadOnlyList<string> FrameworksOf(string dotnet)
    {
        var shared = Path.Combine(Path.GetDirectoryName(dotnet)!, "shared");
        var core = Directory.GetDirectories(Path.Combine(shared, Framework)).Single();
        var major = InstalledRuntimes.VersionOfFolder(core).Major;
        var others = Directory.GetDirectories(shared).Where(folder => Path.GetFileName(folder) != Framework);
        return [core, .. others.Select(folder => InstalledRuntimes.LatestIn(folder, major)).OfType<string>()];
    }

    private static void Build(string root, string version, string copy)
    {
        var source = Path.Combine(root, "shared", Framework, version);
        var target = Directory.CreateDirectory(Path.Combine(copy, "shared", Framework, version)).FullName;
        RuntimePatcher.Patch(source, target);
        foreach (var file in Directory.GetFiles(source).Where(file => !File.Exists(InTarget(file))))
        {
            // The runtime looks for its core library beside the file that it is itself loaded from.
            if (Path.GetFileName(file) == "libcoreclr.so")
                File.Copy(file, InTarget(file));
            else
                File.CreateSymbolicLink(InTarget(file), file);
        }

        foreach (var other in Directory.GetDirectories(Path.Combine(root, "shared")))
        {
            if (Path.GetFileName(other) != Framework)
                Directory.CreateSymbolicLink(Path.Combine(copy, "shared", Path.GetFileName(other)), other);
        }

        var resolver = Directory.CreateDirectory(Path.Combine(copy, "host/fxr", version)).FullName;
        foreach (var file in Directory.GetFiles(Path.Combine(root, "host/fxr", version)))
            File.Copy(file, Path.Combine(resolver, Path.GetFileName(file)));
        File.Copy(Path.Combine(root, "dotnet"), Path.Combine(copy, "dotnet"));

        string InTarget(string file) => Path.Combine(target, Path.GetFileName(file));
    }
}
