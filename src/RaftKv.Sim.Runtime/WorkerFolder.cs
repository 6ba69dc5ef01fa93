using System.Reflection;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// The application folder of a process that runs programs. It has the simulator, and the packages that replace
/// assemblies of a framework. It has nothing else, because the framework can load all that is there by name.
/// </summary>
internal sealed class WorkerFolder
{
    private const string Target = ".NETCoreApp,Version=v11.0";
    private const string Web = "Microsoft.AspNetCore.App";

    private readonly Dictionary<string, JsonNode> _frameworks = [];
    private readonly JsonObject _properties = [];
    private readonly Dictionary<string, AssemblyFile> _shared = [];
    private readonly IReadOnlyList<string> _installed;

    /// <param name="dotnet">The result of <see cref="PrivateRuntime.Prepare"/>.</param>
    public WorkerFolder(string dotnet) => _installed = PrivateRuntime.FrameworksOf(dotnet);

    /// <summary>Adds what a program needs. Of several versions of a framework's assembly, the newest wins.</summary>
    /// <param name="program">The main assembly.</param>
    /// <param name="options">The element "runtimeOptions" of its runtimeconfig.json.</param>
    /// <returns>The folder of its <see cref="ProgramCopy"/>.</returns>
    public string Add(string program, JsonNode options)
    {
        var included = options["includedFrameworks"];
        var wanted = InstalledRuntimes.FrameworksOf(options).ToList();
        foreach (var framework in wanted)
            _frameworks[(string)framework["name"]!] = RolledForward(framework);
        foreach (var (name, value) in options["configProperties"]?.AsObject() ?? [])
            _properties[name] = value?.DeepClone();
        var names = wanted.Select(framework => (string)framework["name"]!).ToList();
        if (FoldersOf([Web]) is [_, var web] && TakesPackagesFrom(web, program))
        {
            names.Add(Web);
            AddWeb(Path.GetFileName(web));
        }

        var (copy, replacements) = ProgramCopy.Prepare(program, FoldersOf(names));
        // A self-contained program brings a whole runtime, which has no hooks.
        foreach (var file in included is null ? replacements : [])
            Share(file);
        return copy;
    }

    /// <summary>Sets a switch of the framework, whatever the programs say.</summary>
    public void Set(string name, bool value) => _properties[name] = value;

    /// <summary>Makes the folder, unless there is one.</summary>
    /// <param name="simulator">The assembly with the main method.</param>
    /// <returns>That assembly in the folder.</returns>
    public string Prepare(Assembly simulator)
    {
        AddWithReferences(simulator, []);
        var frameworks = FoldersOf(_frameworks.Keys);
        var files = _shared.Values.OrderBy(file => file.Name, StringComparer.Ordinal)
            .Select(file => (File: file, Installed: AssemblyFile.Find(file.Name, frameworks)))
            .Where(each => each.Installed is null || each.File.IsNewerThan(each.Installed)).ToArray();
        var main = Path.GetFileNameWithoutExtension(simulator.Location);
        var configuration = new JsonObject
        {
            ["runtimeOptions"] = new JsonObject
            {
                ["frameworks"] = new JsonArray([.. _frameworks.Values.Select(framework => framework.DeepClone())]),
                ["configProperties"] = _properties.DeepClone(),
            },
        }.ToJsonString();
        var contents = files.Select(each => each.File.Content);
        var key = Cache.KeyOf([Cache.PatcherVersion, configuration, .. frameworks, .. contents]);
        return Path.Combine(Cache.Folder($"workers/{key}", Fill), $"{main}.dll");

        void Fill(string folder)
        {
            foreach (var (file, installed) in files)
            {
                if (installed is not null)
                    RuntimePatcher.PatchReplacement(file.Path, frameworks[0], folder);
                else
                    File.Copy(file.Path, Path.Combine(folder, $"{file.Name}.dll"));
            }

            File.WriteAllText(Path.Combine(folder, $"{main}.runtimeconfig.json"), configuration);
            File.WriteAllText(
                Path.Combine(folder, $"{main}.deps.json"), Dependencies(main, files.Select(each => each.File)));
        }
    }

    /// <summary>
    /// Returns whether a program's folder lacks a package that a framework contains. The build of a test project with
    /// ASP.NET Core leaves out such packages, also those of a worker that does not use this framework.
    /// </summary>
    private static bool TakesPackagesFrom(string framework, string program)
    {
        var dependencies = Path.ChangeExtension(program, ".deps.json");
        if (!File.Exists(dependencies))
            return false;
        var libraries = JsonNode.Parse(File.ReadAllText(dependencies))?["libraries"]?.AsObject() ?? [];
        var folder = Path.GetDirectoryName(dependencies)!;
        return libraries.Select(library => $"{library.Key.Split('/')[0]}.dll")
            .Any(file => File.Exists(Path.Combine(framework, file)) && !File.Exists(Path.Combine(folder, file)));
    }

    private static string Dependencies(string main, IEnumerable<AssemblyFile> files) => new JsonObject
    {
        ["runtimeTarget"] = new JsonObject { ["name"] = Target },
        ["targets"] = new JsonObject
        {
            [Target] = new JsonObject
            {
                [$"{main}/1.0.0"] = new JsonObject { ["runtime"] = new JsonObject(files.Select(Asset)) },
            },
        },
        ["libraries"] = new JsonObject
        {
            [$"{main}/1.0.0"] = new JsonObject { ["type"] = "project", ["serviceable"] = false, ["sha512"] = "" },
        },
    }.ToJsonString();

    private static KeyValuePair<string, JsonNode?> Asset(AssemblyFile file) => new(
        $"{file.Name}.dll",
        new JsonObject { ["assemblyVersion"] = $"{file.Version}", ["fileVersion"] = $"{file.FileVersion}" });

    /// <summary>A worker has one version of .NET, so programs for earlier ones run on it, too.</summary>
    private JsonNode RolledForward(JsonNode framework)
    {
        var name = (string)framework["name"]!;
        var installed = _installed.FirstOrDefault(folder => Path.GetFileName(Path.GetDirectoryName(folder)) == name);
        var isEarlier = InstalledRuntimes.VersionOf((string?)framework["version"]).Major
            < InstalledRuntimes.VersionOfFolder(_installed[0]).Major;
        return isEarlier && installed is not null
            ? new JsonObject { ["name"] = name, ["version"] = Path.GetFileName(installed) }
            : framework.DeepClone();
    }

    private string[] FoldersOf(IEnumerable<string> frameworks) =>
    [
        _installed[0],
        .. _installed.Skip(1).Where(folder => frameworks.Contains(Path.GetFileName(Path.GetDirectoryName(folder)))),
    ];

    private void AddWithReferences(Assembly assembly, HashSet<Assembly> seen)
    {
        if (!seen.Add(assembly)
            || assembly.Location.StartsWith(RuntimeEnvironment.GetRuntimeDirectory(), StringComparison.Ordinal))
            return;
        // In a test project with ASP.NET Core, the simulator and the programs get some packages from that framework.
        if (Directory.GetParent(assembly.Location) is { Parent.Name: Web } web)
        {
            AddWeb(web.Name);
            return;
        }

        Share(AssemblyFile.Read(assembly.Location)!);
        foreach (var reference in assembly.GetReferencedAssemblies())
            AddWithReferences(Assembly.Load(reference), seen);
    }

    private void AddWeb(string version) =>
        _frameworks.TryAdd(Web, RolledForward(new JsonObject { ["name"] = Web, ["version"] = version }));

    private void Share(AssemblyFile file)
    {
        if (!_shared.TryGetValue(file.Name, out var other) || file.IsNewerThan(other))
            _shared[file.Name] = file;
    }
}
