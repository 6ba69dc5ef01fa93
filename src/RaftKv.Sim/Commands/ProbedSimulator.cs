using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;
using RaftKv.Consensus;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim.Commands;

/// <summary>
/// A second copy of the simulator in this process, whose store, etcd services and classes have
/// <see cref="CodeProbes"/>. The libraries that users get have none, and the other commands do not pay for them.
/// </summary>
internal sealed class ProbedSimulator : AssemblyLoadContext
{
    private static readonly string[] _libraries =
    [
        typeof(Raft).Assembly.Location,
        Path.Combine(Path.GetDirectoryName(typeof(Raft).Assembly.Location)!, "RaftKv.Etcd.Services.dll"),
        typeof(Classes.QueryAttribute).Assembly.Location,
    ];

    private readonly Assembly _simulator;

    public ProbedSimulator()
    {
        var sources = new List<string>();
        Assembly[] libraries = [.. _libraries.Select(file => LoadWithProbes(file, sources))];
        var rootLength = sources[0].Replace('\\', '/').LastIndexOf("/src/", StringComparison.Ordinal) + "/src/".Length;
        _simulator = LoadFromAssemblyPath(typeof(ProbedSimulator).Assembly.Location);

        // Static constructors run once. Otherwise their code would count as rare, for whichever seed came first.
        var isStatic = new bool[sources.Count];
        CodeProbes.Record(isStatic, () =>
        {
            foreach (var type in libraries.SelectMany(library => library.GetTypes())
                .Where(type => !type.ContainsGenericParameters))
                RuntimeHelpers.RunClassConstructor(type.TypeHandle);
        });
        Places =
        [
            .. sources.Select(source => source[rootLength..].Replace('\\', '/')).Select((name, place) =>
                isStatic[place] || name.Contains("/OldFormats/", StringComparison.Ordinal) ? null : name),
        ];
    }

    /// <summary>
    /// The file and line of each place, below <c>src</c>; null for static constructors and adapters for old names.
    /// </summary>
    public string?[] Places { get; }

    /// <summary>Reads <c>--seeds</c>. If they cannot run with probes, writes why and returns null.</summary>
    public static SeedRange? RangeOrComplain(string text, TextWriter error)
    {
        var symbols = _libraries.Select(library => Path.ChangeExtension(library, ".pdb"));
        if (!SeedRange.TryParse(text, out var range) || range.IsEndless)
            error.WriteLine($"--seeds: '{text}' is not of the form A..B with A at most B.");
        else if (symbols.FirstOrDefault(file => !File.Exists(file)) is { } missing)
            error.WriteLine($"There is no {missing}. Build the simulator from the source code to use this command.");
        else
            return range;
        return null;
    }

    /// <summary>Calls the copy of a static method. Its arguments and result must have types of the framework.</summary>
    public T Call<T>(Delegate method, params object?[] arguments) =>
        (T)_simulator.ManifestModule.ResolveMethod(method.Method.MetadataToken)!
            .Invoke(null, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;

    private Assembly LoadWithProbes(string file, List<string> places)
    {
        using var copy = new MemoryStream();
        CodeProbes.Add(file, copy, places);
        copy.Position = 0;
        return LoadFromStream(copy);
    }
}
