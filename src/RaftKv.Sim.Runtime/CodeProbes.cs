using System.ComponentModel;
using Mono.Cecil;
using Mono.Cecil.Cil;
using Mono.Cecil.Rocks;

namespace RaftKv.Sim.Runtime;

/// <summary>Records which places in the code of an assembly a thread reaches.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CodeProbes
{
    [ThreadStatic]
    private static bool[]? _reached;

    /// <summary>Marks a place as reached. Only the code that the simulator has added calls this.</summary>
    /// <param name="place">The number of the place.</param>
    public static void Mark(int place)
    {
        if (_reached is { } reached)
            reached[place] = true;
    }

    /// <summary>Runs code on this thread, and sets the element of each place that it reaches.</summary>
    internal static void Record(bool[] reached, Action code)
    {
        _reached = reached;
        try
        {
            code();
        }
        finally
        {
            _reached = null;
        }
    }

    /// <summary>Returns code that continues this thread's recording, if there is one.</summary>
    internal static Action ForAnotherThread(Action code) =>
        _reached is { } reached ? () => Record(reached, code) : code;

    /// <summary>
    /// Copies an assembly, with a probe at the first statement of each method and of each branch. Branches that report
    /// a broken invariant get none.
    /// </summary>
    /// <param name="file">The assembly. Its symbols must be in the same folder.</param>
    /// <param name="copy">Receives the copy.</param>
    /// <param name="places">Receives the file and line of each place. Its position is its number.</param>
    internal static void Add(string file, Stream copy, List<string> places)
    {
        using var resolver = new DefaultAssemblyResolver();
        resolver.AddSearchDirectory(Path.GetDirectoryName(file));
        using var module = ModuleDefinition.ReadModule(
            file, new ReaderParameters { AssemblyResolver = resolver, ReadSymbols = true });
        var mark = module.ImportReference(typeof(CodeProbes).GetMethod(nameof(Mark)));
        foreach (var method in module.GetTypes().SelectMany(type => type.Methods).Where(method => method.HasBody))
        {
            var starts = BranchStarts(method).ToArray();
            // Probes can push a target out of a short jump's range.
            method.Body.SimplifyMacros();
            var il = method.Body.GetILProcessor();
            foreach (var (first, statement) in starts)
            {
                il.InsertOnEveryPath(first, il.Create(OpCodes.Ldc_I4, places.Count), il.Create(OpCodes.Call, mark));
                places.Add($"{statement.Document.Url}:{statement.StartLine}");
            }

            method.Body.OptimizeMacros();
        }

        module.Write(copy);
    }

    private static IEnumerable<(Instruction First, SequencePoint Statement)> BranchStarts(MethodDefinition method)
    {
        var statements = method.DebugInformation.GetSequencePointMapping();
        var targets = method.Body.Instructions
            .SelectMany(jump => jump.Operand as Instruction[] ?? (jump.Operand is Instruction one ? [one] : []))
            .ToHashSet();
        var isNewBranch = true;
        foreach (var instruction in method.Body.Instructions)
        {
            isNewBranch |= targets.Contains(instruction)
                || instruction.Previous?.OpCode.FlowControl is not (FlowControl.Next or FlowControl.Call);
            if (!isNewBranch || !statements.TryGetValue(instruction, out var statement) || statement.IsHidden
                || IsGenerated(statement, method.Module.Assembly.Name.Name))
                continue;
            isNewBranch = false;
            if (!ReportsBrokenInvariant(instruction))
                yield return (instruction, statement);
        }
    }

    private static bool ReportsBrokenInvariant(Instruction first)
    {
        var last = first;
        for (; last.OpCode.FlowControl is FlowControl.Next or FlowControl.Call; last = last.Next)
        {
            // The consensus core throws from this helper.
            if (last.Operand is MethodReference { Name: "Violated" })
                return true;
        }

        return last.OpCode == OpCodes.Throw && last.Previous.Operand is MethodReference source
            && (source.Name == ".ctor" ? source.DeclaringType : source.ReturnType).Name
                is "InvariantViolationException" or "UnreachableException";
    }

    private static bool IsGenerated(SequencePoint statement, string project) =>
        statement.Document.Url.Replace('\\', '/').Contains($"/{project}/obj/", StringComparison.Ordinal);
}
