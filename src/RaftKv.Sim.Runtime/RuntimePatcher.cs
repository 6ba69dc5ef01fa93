using Mono.Cecil;
using Mono.Cecil.Cil;

namespace RaftKv.Sim.Runtime;

/// <summary>Writes copies of a runtime's assemblies with hooks for a simulator.</summary>
internal sealed class RuntimePatcher
{
    private const string CoreName = "System.Private.CoreLib";

    private readonly string _version;
    private readonly string _target;
    private readonly List<string> _problems = [];
    private readonly HashSet<string> _seen = [];
    private readonly ModuleDefinition _core;
    private readonly HookClass _hooks;
    private readonly ReaderParameters _reading;

    private RuntimePatcher(string source, string target, bool hasHooks = false)
    {
        _version = Path.GetFileName(source.TrimEnd('/'));
        _target = target;
        var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(source);
        _reading = new ReaderParameters { AssemblyResolver = resolver, InMemory = true };
        _core = ModuleDefinition.ReadModule(Path.Combine(source, $"{CoreName}.dll"), _reading);
        _hooks = hasHooks ? new HookClass(_core.GetType(HookClass.Name)) : new HookClass(_core);
    }

    private RuntimeVersion Known => RuntimeVersion.Of(_core.Assembly.Name.Version.Major);

    /// <summary>Writes the changed assemblies of a runtime.</summary>
    /// <param name="source">The folder of the runtime's assemblies.</param>
    /// <param name="target">The folder for the changed ones.</param>
    /// <exception cref="RuntimeChangedException">The runtime differs from those that the simulator knows.</exception>
    public static void Patch(string source, string target) => new RuntimePatcher(source, target).Run(source);

    /// <summary>Copies the assembly of a package that replaces one of the framework, with the same changes.</summary>
    /// <param name="file">The assembly.</param>
    /// <param name="runtime">The folder of the patched runtime.</param>
    /// <param name="target">The folder for the copy.</param>
    /// <exception cref="RuntimeChangedException">The assembly calls an unknown function of the system.</exception>
    public static void PatchReplacement(string file, string runtime, string target)
    {
        var patcher = new RuntimePatcher(runtime, target, hasHooks: true);
        using var module = patcher.Read(file)!;
        var isChanged = patcher.HookCalls(module);
        if (patcher._problems.Count > 0)
            throw new RuntimeChangedException($"{patcher._version} with {file}", patcher._problems);
        if (isChanged)
            patcher.Write(module);
        else
            File.Copy(file, Path.Combine(target, Path.GetFileName(file)));
    }

    private void Run(string source)
    {
        HookMethods();
        FixSeeds();
        ShowProcessors(_core.Types.Where(type => type.Name == "ConcurrentExclusiveSchedulerPair"));
        foreach (var file in Directory.GetFiles(source, "*.dll").Order(StringComparer.Ordinal))
        {
            if (Path.GetFileNameWithoutExtension(file) == CoreName || Read(file) is not { } module)
                continue;
            if (module.Assembly.Name.Name == "System.Net.Sockets")
                KeepSocketEngineQuiet(module);
            if (module.Assembly.Name.Name == "System.Security.Cryptography")
                HookMethods(MethodHook.OfCryptography, module);
            if (module.Assembly.Name.Name == "System.Net.NetworkInformation")
                HookMethods(MethodHook.OfNetworkInformation, module);
            var isParallel = module.Assembly.Name.Name is "System.Threading.Tasks.Parallel" or "System.Linq.Parallel";
            if (isParallel)
                ShowProcessors(module.GetTypes());
            if (HookCalls(module) || isParallel)
                Write(module);
        }

        HookCalls(_core);
        // The simulator fills the same hooks in each version.
        foreach (var name in SystemCalls.Simulated)
            _hooks.Declare($"Sys_{name}");
        foreach (var hook in RuntimeVersion.All.SelectMany(version => version.Hooks))
            _hooks.Declare(hook.Slot);
        _problems.AddRange(SystemCalls.In(Known).Except(_seen).Order(StringComparer.Ordinal)
            .Select(name => $"the native function {name} no longer exists"));
        if (_problems.Count > 0)
            throw new RuntimeChangedException(_version, _problems);
        Write(_core);
    }

    private ModuleDefinition? Read(string file)
    {
        try
        {
            return ModuleDefinition.ReadModule(file, _reading);
        }
        catch (BadImageFormatException)
        {
            return null; // a native library
        }
    }

    private void HookMethods(IEnumerable<MethodHook> hooks, ModuleDefinition module)
    {
        foreach (var hook in hooks)
        {
            if (Find(hook.Type, hook.Method, hook.Parameters, module) is not { } method)
                continue;
            if (hook.IsAnnounced)
                _hooks.Announce(method, hook.Slot);
            else
                _hooks.Replace(method, hook.Slot);
        }
    }

    private void HookMethods()
    {
        HookMethods([.. MethodHook.All, .. Known.Hooks], _core);
        _hooks.Declare(SqliteCalls.Slot);
        if (Find("System.Threading.Thread", "StartCore", "") is { } start)
            _hooks.Announce(start, "ThreadStarting");
        const string Pool = "System.Threading.PortableThreadPool";
        if (Find(Pool, "RegisterWaitHandle", "RegisteredWaitHandle") is { } register)
            _hooks.Announce(register, "UsesWaitThreads");
        if (Find(Pool, "TryRemoveWaitThread", "WaitThread") is { } remove)
            _hooks.Announce(remove, "UsesWaitThreads");
    }

    /// <summary>
    /// Makes string hashes the same in each process, and gives each simulated process its own timers.
    /// </summary>
    private void FixSeeds()
    {
        if (Find("System.Marvin", "GenerateSeed", "") is { } strings)
            Return(strings, Instruction.Create(OpCodes.Ldc_I8, 0x1234_5678_90AB_CDEF));
        if (Find("System.HashCode", "GenerateGlobalSeed", "") is { } codes)
            Return(codes, Instruction.Create(OpCodes.Ldc_I4, 0x1234_5678));
        if (Find("System.Threading.TimerQueue", "CreateTimerQueues", "") is not { } timers)
            return;
        var count = timers.Body.Instructions.First(
            instruction => instruction.Operand is MethodReference { Name: "get_ProcessorCount" });
        (count.OpCode, count.Operand) = (OpCodes.Ldc_I4, PrivateRuntime.MaxProcesses);
    }

    /// <summary>
    /// Shows the simulated processors to types that decide how much of a program's code runs at once. The rest of the
    /// framework sees one processor, so that its locks do not spin.
    /// </summary>
    private void ShowProcessors(IEnumerable<TypeDefinition> types)
    {
        var count = _core.GetType(HookClass.Name).Methods.Single(method => method.Name == "ProcessorCount");
        foreach (var method in types.SelectMany(type => type.Methods).Where(method => method.HasBody))
        {
            foreach (var call in method.Body.Instructions)
            {
                if (call.Operand is MethodReference { Name: "get_ProcessorCount", DeclaringType.Name: "Environment" })
                    call.Operand = method.Module.ImportReference(count);
            }
        }
    }

    /// <summary>Keeps the thread that waits for events of real sockets from starting.</summary>
    private void KeepSocketEngineQuiet(ModuleDefinition sockets)
    {
        var engine = sockets.GetType("System.Net.Sockets.SocketAsyncEngine")?.Methods
            .SingleOrDefault(method => method is { IsConstructor: true, IsStatic: false })?.Body;
        var start = engine?.Instructions
            .SingleOrDefault(instruction => instruction.Operand is MethodReference { Name: "UnsafeStart" });
        if (start is null)
        {
            _problems.Add("the constructor of SocketAsyncEngine no longer calls Thread.UnsafeStart");
            return;
        }

        // The call has the thread and its argument on the stack.
        (start.OpCode, start.Operand) = (OpCodes.Pop, null);
        engine!.GetILProcessor().InsertAfter(start, Instruction.Create(OpCodes.Pop));
    }

    private MethodDefinition? Find(string type, string name, string parameters, ModuleDefinition? module = null)
    {
        var found = (module ?? _core).GetType(type)?.Methods.SingleOrDefault(method => method.Name == name
            && method.HasBody
            && string.Join(' ', method.Parameters.Select(parameter => parameter.ParameterType.Name)) == parameters);
        if (found is null)
            _problems.Add($"the method {type}.{name}({parameters.Replace(" ", ", ")}) no longer exists");
        return found;
    }

    private static void Return(MethodDefinition method, Instruction value)
    {
        method.Body = new MethodBody(method);
        method.Body.Instructions.Add(value);
        method.Body.Instructions.Add(Instruction.Create(OpCodes.Ret));
    }

    private bool HookCalls(ModuleDefinition module)
    {
        var isChanged = false;
        foreach (var call in NativeCall.In(module))
        {
            var function = call.PInvokeInfo.EntryPoint;
            var name = SystemCalls.NameOf(function);
            _seen.Add(name);
            switch (SystemCalls.Of(call.PInvokeInfo.Module.Name, function))
            {
                case null:
                    _problems.Add($"the native function {name} is new; list it in SystemCalls");
                    break;
                case CallTreatment.Simulated:
                    _hooks.Replace(NativeCall.Wrap(call), $"Sys_{name}");
                    isChanged = true;
                    break;
                case CallTreatment.Forbidden:
                    _hooks.Forbid(NativeCall.Wrap(call), name);
                    isChanged = true;
                    break;
            }
        }

        return isChanged;
    }

    private void Write(ModuleDefinition module)
    {
        // The runtime refuses an assembly that claims to contain precompiled code.
        module.Architecture = TargetArchitecture.I386;
        module.Attributes = ModuleAttributes.ILOnly;
        module.Characteristics &= ~ModuleCharacteristics.AppContainer;
        module.Write(Path.Combine(_target, module.Name));
    }
}
