using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace RaftKv.Mutation;

/// <summary>The libraries that the sweep runs, as the compiler sees them before any mutation.</summary>
internal sealed class Sources
{
    /// <summary>The projects in <c>src</c>, each after those that it needs.</summary>
    public static readonly string[] Projects = ["RaftKv", "RaftKv.Classes", "RaftKv.Etcd.Services"];

    private const string ImplicitUsings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    /// <summary>Generated code, and adapters for old names.</summary>
    private static readonly string[] _leftOut = ["bin", "obj", "OldFormats"];

    private readonly List<SemanticModel> _files = [];

    public Sources(string repository)
    {
        foreach (var project in Projects)
        {
            var folder = Path.Combine(repository, "src", project);
            var trees = Directory.GetFiles(folder, "*.cs", SearchOption.AllDirectories)
                .Where(file => !Path.GetRelativePath(folder, file).Split('/', '\\').Intersect(_leftOut).Any())
                .Order(StringComparer.Ordinal)
                .Select(file => CSharpSyntaxTree.ParseText(File.ReadAllText(file), path: file))
                .ToArray();
            var compilation = Compile(project, trees);
            _files.AddRange(trees.Select(tree => compilation.GetSemanticModel(tree)));
        }
    }

    public IReadOnlyList<SemanticModel> Files => _files;

    /// <summary>Binds source files against the libraries of this process.</summary>
    public static Compilation Compile(string project, params SyntaxTree[] trees)
    {
        var libraries = $"{AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")}".Split(Path.PathSeparator)
            .Where(file => Path.GetFileNameWithoutExtension(file) != project)
            .Select(file => MetadataReference.CreateFromFile(file));
        return CSharpCompilation.Create(project, [.. trees, CSharpSyntaxTree.ParseText(ImplicitUsings)], libraries);
    }
}
