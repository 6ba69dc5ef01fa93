using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>
/// Rewrites the assemblies of a program, one at a time. The result depends only on the assembly itself, and on which of
/// the types that it uses are rewritten, too.
/// </summary>
internal sealed class ProgramRewriter : IDisposable
{
    private readonly IReadOnlyDictionary<string, AssemblyFile> _own;
    private readonly Resolver _resolver;
    private readonly ModuleDefinition _core;

    /// <param name="own">The assemblies of the program that are no part of a framework, by their names.</param>
    /// <param name="frameworks">The folders of the frameworks, that of the patched core library first.</param>
    public ProgramRewriter(IReadOnlyDictionary<string, AssemblyFile> own, IReadOnlyList<string> frameworks)
    {
        _own = own;
        _resolver = new Resolver(own);
        foreach (var folder in frameworks)
            _resolver.AddSearchDirectory(folder);
        _core = ModuleDefinition.ReadModule(Path.Combine(frameworks[0], "System.Private.CoreLib.dll"));
    }

    /// <summary>Writes the changed assembly, and its symbols if it has some.</summary>
    public void Rewrite(AssemblyFile file, string folder)
    {
        using var module = Read(file.Path, _resolver);
        var hooks = _core.GetType(HookClass.Name);
        Finalizers.Empty(module, _own.ContainsKey);
        new StaticsMover(module, hooks, _own.ContainsKey).Run();
        HookNativeCalls(module, new HookClass(hooks), _core);
        ThreadSwitches.Add(module, hooks);
        new ThreadPlaces(module, hooks, _own.ContainsKey).Add();
        ThreadLocks.Replace(module, hooks);
        ThreadNumbers.Replace(module, hooks);
        // Precompiled code would not know about the changes.
        (module.Architecture, module.Attributes) = (TargetArchitecture.I386, ModuleAttributes.ILOnly);
        module.Write(Path.Combine(folder, $"{file.Name}.dll"), new WriterParameters
        {
            WriteSymbols = module.SymbolReader is not null,
            SymbolWriterProvider = module.SymbolReader is null ? null : new PortablePdbWriterProvider(),
        });
    }

    public void Dispose()
    {
        _core.Dispose();
        _resolver.Dispose();
    }

    /// <summary>
    /// Reads an assembly with its symbols. Like the runtime, this ignores symbols that are damaged or belong to another
    /// build: they only add line numbers to stack traces.
    /// </summary>
    internal static ModuleDefinition Read(string file, IAssemblyResolver? resolver = null)
    {
        try
        {
            // Cecil would leave a damaged file open.
            var symbols = Path.ChangeExtension(file, ".pdb");
            return ModuleDefinition.ReadModule(file, new ReaderParameters
            {
                AssemblyResolver = resolver,
                InMemory = true,
                SymbolStream = File.Exists(symbols) ? new MemoryStream(File.ReadAllBytes(symbols)) : null,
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

    /// <summary>
    /// Sends calls of the C library to the simulator. Other native libraries count as missing: nobody knows what
    /// they do.
    /// </summary>
    private static void HookNativeCalls(ModuleDefinition module, HookClass hooks, ModuleDefinition core)
    {
        foreach (var call in NativeCall.In(module))
        {
            if (SqliteCalls.Contains(call))
            {
                SqliteCalls.Hook(call, hooks);
                continue;
            }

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

    /// <summary>Finds definitions in the program first.</summary>
    private sealed class Resolver(IReadOnlyDictionary<string, AssemblyFile> own) : DefaultAssemblyResolver
    {
        public override AssemblyDefinition Resolve(AssemblyNameReference name, ReaderParameters parameters)
        {
            parameters.AssemblyResolver ??= this;
            return own.TryGetValue(name.Name, out var file)
                ? AssemblyDefinition.ReadAssembly(file.Path, parameters)
                : base.Resolve(name, parameters);
        }
    }
}
