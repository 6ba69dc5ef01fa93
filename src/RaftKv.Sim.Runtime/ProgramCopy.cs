using System.Security.Cryptography;
using System.Text;
using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// A copy of a program's assemblies in which each simulated process has its own static fields. Copies stand in the
/// cache folder and are made again when the program changes.
/// </summary>
internal static class ProgramCopy
{
    /// <summary>Makes the copy, unless there is one.</summary>
    /// <param name="program">The program's main assembly.</param>
    /// <param name="frameworks">The folders of the frameworks that the program uses, the core library's first.</param>
    /// <returns>The folder of the copy. It has those assemblies that the main assembly refers to.</returns>
    public static string Prepare(string program, params IReadOnlyList<string> frameworks)
    {
        var source = Path.GetDirectoryName(Path.GetFullPath(program))!;
        var files = Reachable(Path.GetFullPath(program));
        var home = Path.Combine(PrivateRuntime.CacheFolder, "programs", HashOf(files));
        if (Directory.Exists(home))
            return home;
        var draft = Directory.CreateDirectory($"{home}.{Guid.NewGuid():N}").FullName;
        try
        {
            Write(files, draft, [source, .. frameworks]);
            Directory.Move(draft, home);
        }
        catch (IOException) when (Directory.Exists(home))
        {
            Directory.Delete(draft, recursive: true); // somebody else was faster
        }
        catch
        {
            Directory.Delete(draft, recursive: true);
            throw;
        }

        return home;
    }

    /// <summary>
    /// Reads an assembly with its symbols. Like the runtime, this ignores symbols that are damaged or belong to another
    /// build: they only add line numbers to stack traces.
    /// </summary>
    internal static ModuleDefinition Read(string file, IAssemblyResolver? resolver = null)
    {
        try
        {
            return ModuleDefinition.ReadModule(file, new ReaderParameters
            {
                AssemblyResolver = resolver,
                InMemory = true,
                SymbolReaderProvider = new DefaultSymbolReaderProvider(throwIfNoSymbol: false),
            });
        }
        catch (Exception)
        {
            // Cecil has no single exception for bad symbols. If the assembly itself is bad, this throws again.
            return ModuleDefinition.ReadModule(
                file, new ReaderParameters { AssemblyResolver = resolver, InMemory = true });
        }
    }

    private static void Write(IReadOnlyList<string> files, string target, IReadOnlyList<string> folders)
    {
        using var resolver = new DefaultAssemblyResolver();
        foreach (var folder in folders)
            resolver.AddSearchDirectory(folder);
        using var core = ModuleDefinition.ReadModule(Path.Combine(folders[1], "System.Private.CoreLib.dll"));
        var hooks = core.GetType(HookClass.Name);
        var mover = new StaticsMover(hooks);
        var modules = new List<ModuleDefinition>();
        foreach (var file in files)
        {
            var module = Read(file, resolver);
            // All modules must see the same definitions, so that a moved field is known everywhere.
            resolver.Register(module.Assembly);
            modules.Add(module);
        }

        mover.Move(modules);
        modules.ForEach(mover.Redirect);
        modules.ForEach(module => HookNativeCalls(module, new HookClass(hooks), core));
        modules.ForEach(module => ThreadSwitches.Add(module, hooks));
        foreach (var module in modules)
        {
            // Precompiled code would not know about the changes.
            (module.Architecture, module.Attributes) = (TargetArchitecture.I386, ModuleAttributes.ILOnly);
            module.Write(Path.Combine(target, module.Name), new WriterParameters
            {
                WriteSymbols = module.SymbolReader is not null,
                SymbolWriterProvider = module.SymbolReader is null ? null : new PortablePdbWriterProvider(),
            });
        }
    }

    /// <summary>
    /// Sends calls of the C library to the simulator. Calls of other native libraries fail the seed: nobody knows what
    /// they do.
    /// </summary>
    private static void HookNativeCalls(ModuleDefinition module, HookClass hooks, ModuleDefinition core)
    {
        foreach (var call in NativeCall.In(module))
        {
            var library = call.PInvokeInfo.Module.Name;
            var function = call.PInvokeInfo.EntryPoint;
            var name = $"libc_{function}";
            var plain = library is "libc" or "c" or "libc.so.6" && SystemCalls.OfLibC.Contains(name)
                ? NativeCall.WithPlainTypes(call, core)
                : null;
            if (plain is not null && NativeCall.IsPlain(plain))
                hooks.Replace(NativeCall.Wrap(plain), $"Sys_{name}");
            else
                hooks.Forbid(NativeCall.Wrap(plain ?? call), $"{function} of {library}");
        }
    }

    /// <summary>Returns an assembly and all that it refers to in the same folder.</summary>
    private static List<string> Reachable(string program)
    {
        var found = new List<string> { program };
        for (var i = 0; i < found.Count; i++)
        {
            using var module = ModuleDefinition.ReadModule(found[i]);
            foreach (var reference in module.AssemblyReferences)
            {
                var path = Path.Combine(Path.GetDirectoryName(program)!, $"{reference.Name}.dll");
                if (File.Exists(path) && !found.Contains(path))
                    found.Add(path);
            }
        }

        return found;
    }

    private static string HashOf(IEnumerable<string> files)
    {
        var text = new StringBuilder($"{typeof(ProgramCopy).Assembly.ManifestModule.ModuleVersionId}");
        foreach (var file in files)
            text.Append(file).Append(File.GetLastWriteTimeUtc(file).Ticks).Append(new FileInfo(file).Length);
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{text}")))[..16];
    }

    /// <summary>Finds definitions in the given folders, and in the modules that were registered.</summary>
    private sealed class DefaultAssemblyResolver : Mono.Cecil.DefaultAssemblyResolver
    {
        public void Register(AssemblyDefinition assembly) => RegisterAssembly(assembly);
    }
}
