using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using RaftKv.Consensus;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim.Commands;

/// <summary>
/// A second copy of the simulator in this process, whose RaftKv library has <see cref="CodeProbes"/>. The library that
/// users get has none, and the other commands do not pay for them.
/// </summary>
internal sealed class ProbedSimulator : AssemblyLoadContext
{
    private static readonly string _library = typeof(Raft).Assembly.Location;

    private readonly Assembly _simulator;

    public ProbedSimulator()
    {
        using var copy = new MemoryStream();
        var sources = CodeProbes.Add(_library, copy);
        var root = sources.Aggregate((common, next) => common[..common.AsSpan().CommonPrefixLength(next)]);
        var rootLength = root.LastIndexOfAny(['/', '\\']) + 1;
        copy.Position = 0;
        var library = LoadFromStream(copy);
        _simulator = LoadFromAssemblyPath(typeof(ProbedSimulator).Assembly.Location);

        // Static constructors run once. Otherwise their code would count as rare, for whichever seed came first.
        var isStatic = new bool[sources.Length];
        CodeProbes.Record(isStatic, () =>
        {
            foreach (var type in library.GetTypes().Where(type => !type.ContainsGenericParameters))
                RuntimeHelpers.RunClassConstructor(type.TypeHandle);
        });
        Places = [.. sources.Select((source, place) => isStatic[place] ? null : source[rootLength..])];
    }

    /// <summary>The file with the library's line numbers, if it is missing.</summary>
    public static string? MissingSymbolsFile =>
        Path.ChangeExtension(_library, ".pdb") is var symbols && File.Exists(symbols) ? null : symbols;

    /// <summary>The file and line of each place in the library; null for code that static constructors run.</summary>
    public string?[] Places { get; }

    /// <summary>Calls the copy of a static method. Its arguments and result must have types of the framework.</summary>
    public T Call<T>(Delegate method, params object?[] arguments) =>
        (T)_simulator.ManifestModule.ResolveMethod(method.Method.MetadataToken)!
            .Invoke(null, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
}
