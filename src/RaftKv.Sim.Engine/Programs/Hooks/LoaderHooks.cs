using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Hooks of the loading of code. A program gets the framework and its own rewritten assemblies, and nothing else.
/// </summary>
internal static class LoaderHooks
{
    private static ProgramAssemblies Own => ProgramProcess.Current.Host.Code.Assemblies;

    /// <summary>Makes the framework look for a name in the program that runs now.</summary>
    public static object ReflectionContext()
    {
        using var outside = HookTable.Leave();
        var chosen = AssemblyLoadContext.CurrentContextualReflectionContext;
        return chosen is null || chosen == AssemblyLoadContext.Default ? Own : chosen;
    }

    /// <summary>Answers with the program's files where the host of .NET has named those of the worker.</summary>
    public static object? HostData(object name)
    {
        using var outside = HookTable.Leave();
        var (data, code) = (AppContext.GetData((string)name), ProgramProcess.Current.Host.Code);
        return name switch
        {
            "APP_CONTEXT_BASE_DIRECTORY" => code.Folder + Path.DirectorySeparatorChar,
            "APP_CONTEXT_DEPS_FILES" =>
                Join(';', $"{data}".Split(';').Skip(1).Prepend(Own.Dependencies).Where(File.Exists)),
            "TRUSTED_PLATFORM_ASSEMBLIES" => Join(':', Own.Files),
            _ => data,
        };

        string Join(char separator, IEnumerable<string> files) =>
            string.Join(separator, files.Select(code.VisiblePath));
    }

    public static object LoadedAssemblies()
    {
        using (HookTable.Leave())
            return Own.Everything.ToArray();
    }

    public static object AssemblyLocation(object assembly)
    {
        using var outside = HookTable.Leave();
        var loaded = (Assembly)assembly;
        var original = (AssemblyLoadContext.GetLoadContext(loaded) as ProgramAssemblies)?.OriginalOf(loaded);
        return original is null ? loaded.Location : ProgramProcess.Current.Host.Code.VisiblePath(original);
    }

    public static object LoadFromPath(object context, object path)
    {
        using var outside = HookTable.Leave();
        var file = ProgramProcess.Current.Files.Tree.RealPath((string)path) ?? (string)path;
        // Without such a file, the runtime throws its usual exception.
        if (!File.Exists(file) && ProgramProcess.Current.Files.Tree.Find(FileName(file)) is null)
            return ((AssemblyLoadContext)context).LoadFromAssemblyPath(file);
        return Own.LoadFile(file) ?? throw Unsupported.Fail(
            $"loading {file}, which is not in the program's deps.json",
            "Add a reference to that assembly to the program's project.");
    }

    public static object LoadFromMemory(object context, ReadOnlySpan<byte> assembly, ReadOnlySpan<byte> symbols)
    {
        using (HookTable.Leave())
            throw Unsupported.Fail(
                "loading an assembly from memory or from a stream",
                "Generate the code when you build, and add a reference to it.");
    }

    public static nint LoadLibrary(object name, bool throws)
    {
        using var outside = HookTable.Leave();
        return throws ? throw Unsupported.MissingLibrary($"{name}") : 0;
    }

    public static nint LoadLibraryByName(object name, object assembly, DllImportSearchPath? paths, bool throws) =>
        LoadLibrary(name, throws);

    /// <summary>Programs get no native libraries anyway, and the runtime would keep the resolver for ever.</summary>
    public static void SetLibraryResolver(object assembly, object resolver)
    {
    }

    private static string FileName(string path) => ProgramProcess.Current.Files.NameOf(path);
}
