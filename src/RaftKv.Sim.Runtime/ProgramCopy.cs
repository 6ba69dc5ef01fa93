using System.Runtime.Loader;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// A folder with links to the rewritten copies of all assemblies that a program's <c>deps.json</c> lists. Each assembly
/// is cached on its own, so a new build rewrites only those that have changed.
/// </summary>
internal static class ProgramCopy
{
    /// <summary>The extension of a file that says why an assembly could not be rewritten.</summary>
    public const string Refusal = ".refused";

    /// <summary>Makes the copy, unless there is one.</summary>
    /// <param name="program">The program's main assembly.</param>
    /// <param name="frameworks">The folders of the frameworks that the program uses, the core library's first.</param>
    /// <returns>
    /// The folder of the copy, and those assemblies of the program that are newer than the framework's own. The
    /// framework must use them, too, so they are no part of the copy.
    /// </returns>
    public static (string Folder, IReadOnlyList<AssemblyFile> Replacements) Prepare(
        string program, IReadOnlyList<string> frameworks)
    {
        var own = new Dictionary<string, AssemblyFile>(StringComparer.OrdinalIgnoreCase);
        var replacements = new List<AssemblyFile>();
        foreach (var file in AssembliesOf(Path.GetFullPath(program)))
        {
            if (AssemblyFile.Find(file.Name, frameworks) is not { } installed)
                own[file.Name] = file;
            else if (file.IsNewerThan(installed))
                replacements.Add(file);
        }

        var major = InstalledRuntimes.VersionOfFolder(frameworks[0]).Major;
        var copies = own.Values.Select(file => (File: file, Name: NameOfCopy(file, own, major))).ToArray();
        return (Cache.Folder($"programs/{Cache.KeyOf(copies.Select(copy => copy.Name))}", Fill), replacements);

        void Fill(string folder)
        {
            using var rewriter = new ProgramRewriter(own, frameworks);
            foreach (var (file, name) in copies)
            {
                try
                {
                    foreach (var copy in Directory.GetFiles(Cache.Folder(name, draft => rewriter.Rewrite(file, draft))))
                        File.CreateSymbolicLink(Path.Combine(folder, Path.GetFileName(copy)), copy);
                }
                catch (Exception problem) when (IsAboutContent(problem))
                {
                    // Only a program that loads this assembly fails.
                    File.WriteAllText(Path.Combine(folder, file.Name + Refusal), $"{problem}");
                }
            }
        }
    }

    private static bool IsAboutContent(Exception problem) => problem
        is Mono.Cecil.AssemblyResolutionException
        or not (IOException or UnauthorizedAccessException or OutOfMemoryException);

    /// <summary>Asks the host of .NET which files it would load. Without a deps.json, that is every one.</summary>
    private static IEnumerable<AssemblyFile> AssembliesOf(string program)
    {
        var host = new AssemblyDependencyResolver(program);
        var folder = Path.GetDirectoryName(program)!;
        var runtimes = Path.Combine(folder, "runtimes");
        var ofSystems =
            Directory.Exists(runtimes) ? Directory.GetFiles(runtimes, "*.dll", SearchOption.AllDirectories) : [];
        return Directory.GetFiles(folder, "*.dll").Concat(ofSystems)
            .Select(Path.GetFileNameWithoutExtension).Distinct().Order(StringComparer.Ordinal)
            .Select(name => host.ResolveAssemblyToPath(new() { Name = name })).Append(program).Distinct()
            .Select(AssemblyFile.Read).OfType<AssemblyFile>();
    }

    private static string NameOfCopy(AssemblyFile file, Dictionary<string, AssemblyFile> own, int major)
    {
        var used = file.References.Select(own.GetValueOrDefault).OfType<AssemblyFile>()
            .Select(other => other.ForwardsTypes ? other.Content : other.Name);
        var key = Cache.KeyOf([Cache.RewriterVersion, $"{major}", .. SystemCalls.OfLibC, file.Content, .. used]);
        return $"assemblies/{file.Name}-{key}";
    }
}
