using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftKv.Sim.Runtime;

/// <summary>Chooses the version of .NET for programs, from the installation on which this process runs.</summary>
internal static class InstalledRuntimes
{
    /// <summary>The framework with the core library.</summary>
    public const string Core = "Microsoft.NETCore.App";

    private static int Newest => RuntimeVersion.All[^1].Major;

    private static string Own => RuntimeEnvironment.GetRuntimeDirectory().TrimEnd('/');

    /// <summary>The folder with the program <c>dotnet</c>.</summary>
    public static string Root => Path.GetFullPath(Path.Combine(Own, "../../.."));

    /// <summary>Returns the frameworks that the element "runtimeOptions" of a runtimeconfig.json names.</summary>
    public static IEnumerable<JsonNode> FrameworksOf(JsonNode options) =>
        (options["frameworks"] ?? options["includedFrameworks"])?.AsArray().OfType<JsonNode>()
        ?? new[] { options["framework"] }.OfType<JsonNode>();

    /// <summary>Returns the version in a text such as "11.0.0-rc.1"; 0.0 if there is none.</summary>
    public static Version VersionOf(string? text) =>
        Version.TryParse(text?.Split('-')[0], out var version) ? version : new Version();

    /// <summary>Returns the version after which a folder of a framework is named.</summary>
    public static Version VersionOfFolder(string folder) => VersionOf(Path.GetFileName(folder));

    /// <summary>Returns the major version of .NET on which some programs run together.</summary>
    public static int MajorFor(IEnumerable<string> programs) =>
        programs.SelectMany(NeedsOf).Select(need => need.Version.Major).Append(Environment.Version.Major).Max();

    /// <summary>Returns the folder of the latest patch of a framework; null: it is not installed.</summary>
    public static string? Find(string framework, int major) => framework == Core && major == Environment.Version.Major
        ? Own
        : LatestIn(Path.Combine(Root, "shared", framework), major);

    /// <summary>Chooses among the versions in a folder as the host of .NET does; null: none fits.</summary>
    public static string? LatestIn(string folder, int major) =>
        (Directory.Exists(folder) ? Directory.GetDirectories(folder) : [])
        .Where(each => VersionOfFolder(each).Major == major).MaxBy(VersionOfFolder);

    /// <summary>Says why some programs cannot run together; null: they can.</summary>
    public static string? ProblemOf(IReadOnlyList<string> programs)
    {
        var needs = programs.SelectMany(NeedsOf).OrderByDescending(need => need.Version).ToList();
        if (needs is [var latest, ..] && latest.Version.Major > Newest)
            return $"{latest.Program} needs .NET {latest.Version.Major}, but this simulator supports only programs for "
                + $".NET {Newest} and earlier.";
        var major = MajorFor(programs);
        foreach (var (program, framework, version) in needs)
        {
            var least = version.Major == major ? version : new Version(major, 0, 0);
            if (Find(framework, major) is not { } installed || VersionOfFolder(installed) < least)
                return $"{program} needs {framework} {least} in the simulator, but {Root} does not have it.";
        }

        return null;
    }

    /// <summary>A file that is no program has no needs. Its worker refuses it.</summary>
    private static IEnumerable<(string Program, string Framework, Version Version)> NeedsOf(string program)
    {
        try
        {
            var text = File.ReadAllText(Path.ChangeExtension(program, ".runtimeconfig.json"));
            return FrameworksOf(JsonNode.Parse(text)?["runtimeOptions"] ?? new JsonObject())
                .Select(each => (Path.GetFileName(program), $"{each["name"]}", VersionOf($"{each["version"]}")));
        }
        catch (Exception problem) when (problem is IOException or JsonException)
        {
            return [];
        }
    }
}
