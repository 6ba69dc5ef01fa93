using System.Buffers.Binary;
using System.Reflection;
using System.Runtime.Loader;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Describes messages of RaftKv. The engine does not know them, so it asks the library that the program itself uses.
/// </summary>
internal sealed class RaftKvText
{
    private const int HeaderBytes = 24;

    private static readonly Dictionary<string, RaftKvText?> _ofLibrary = [];

    private readonly Func<ReadOnlySpan<byte>, string> _describe;

    private RaftKvText(Func<ReadOnlySpan<byte>, string> describe) => _describe = describe;

    /// <param name="programs">The main assemblies of a system.</param>
    /// <returns>Null if none of the programs uses RaftKv.</returns>
    public static RaftKvText? For(IEnumerable<string> programs)
    {
        var libraries = programs.Select(program => Path.Combine(Path.GetDirectoryName(program)!, "RaftKv.dll"));
        if (libraries.FirstOrDefault(File.Exists) is not { } library)
            return null;
        if (!_ofLibrary.TryGetValue(library, out var text))
            _ofLibrary[library] = text = Load(library);
        return text;
    }

    /// <returns>Null unless the bytes begin with a whole frame: its length, its kind, a zero, and so on.</returns>
    public string? Of(ReadOnlySpan<byte> bytes) =>
        bytes is [_, _, _, _, >= 1 and <= 7, 0, ..]
        && HeaderBytes + (long)BinaryPrimitives.ReadUInt32LittleEndian(bytes) <= bytes.Length
            ? _describe(bytes)
            : null;

    /// <summary>Loads the original file. The rewritten one keeps its static fields in a simulated process.</summary>
    private static RaftKvText? Load(string library)
    {
        var assembly = new FolderContext(Path.GetDirectoryName(library)!).LoadFromAssemblyPath(library);
        var method = assembly.GetType("RaftKv.Wire.FrameText")?.GetMethod("Describe", [typeof(ReadOnlySpan<byte>)]);
        return method is null ? null : new RaftKvText(method.CreateDelegate<Func<ReadOnlySpan<byte>, string>>());
    }

    private sealed class FolderContext(string folder) : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName assemblyName)
        {
            var file = Path.Combine(folder, $"{assemblyName.Name}.dll");
            return File.Exists(file) ? LoadFromAssemblyPath(file) : null;
        }
    }
}
