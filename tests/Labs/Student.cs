using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using Labs.Commands;
using Labs.Simulation;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.Emit;
using Xunit;

namespace Labs.Tests;

/// <summary>Compiles what a student might hand in: the skeleton, or the solution with some edits.</summary>
internal static class Student
{
    private const string Glue = """
        global using System;
        global using System.Collections.Generic;
        global using System.Linq;
        public static class Factory
        {
            public static Labs.RaftServer Raft(Labs.IRaftHost host) => new Labs.MyRaft(host);
            public static Labs.KvService Service(Labs.IServiceHost host) => new Labs.MyService(host);
        }
        """;

    private static readonly MetadataReference[] _references =
    [
        MetadataReference.CreateFromFile(typeof(RaftServer).Assembly.Location),
        MetadataReference.CreateFromFile(typeof(TickingHost).Assembly.Location),
        .. new[] { "Private.CoreLib", "Runtime", "Collections", "Linq", "Text.Json", "Memory" }
            .Select(name => MetadataReference.CreateFromFile(Assembly.Load($"System.{name}").Location)),
    ];

    public static Solution Skeleton() => Compile(Read("Skeleton"));

    /// <summary>Applies edits to the solution. Each old text must occur once, with any layout of white space.</summary>
    public static Solution Edit(params IEnumerable<(string Old, string New)> edits)
    {
        var files = Read("Solution");
        foreach (var (old, replacement) in edits)
        {
            var pattern = new Regex(string.Join(@"\s+", old.Split(' ').Select(Regex.Escape)));
            Assert.True(files.Values.Sum(pattern.Count) == 1, $"The solution must have this once: {old}");
            files = files.ToDictionary(file => file.Key, file => pattern.Replace(file.Value, _ => replacement));
        }

        return Compile(files);
    }

    /// <summary>Runs one stage, up to its first failure.</summary>
    public static StageResult Judge(this Solution solution, string stage, int seeds) =>
        new Grader(solution, _ => $"1..{seeds}").Judge(Stages.Named(stage), stopsAtFailure: true);

    public static (int ExitCode, string Output) Run(this Solution solution, params string[] arguments)
    {
        var output = new StringWriter();
        var exitCode = LabCommand.Run(arguments, solution.CreateRaft, solution.CreateService, output);
        return (exitCode, output.ToString());
    }

    private static Dictionary<string, string> Read(string folder)
    {
        string[] names = ["MyRaft.cs", "MyService.cs"];
        return names.ToDictionary(name => name, name =>
        {
            var resource = typeof(Student).Assembly.GetManifestResourceStream($"{folder}/{name}")!;
            using var reader = new StreamReader(resource);
            return reader.ReadToEnd();
        });
    }

    private static Solution Compile(Dictionary<string, string> files)
    {
        var trees = files.Append(new("Glue.cs", Glue))
            .Select(file => CSharpSyntaxTree.ParseText(file.Value, path: file.Key, encoding: Encoding.UTF8));
        var options = new CSharpCompilationOptions(
            OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Annotations);
        using var code = new MemoryStream();
        using var symbols = new MemoryStream();
        var result = CSharpCompilation.Create("Student", trees, _references, options)
            .Emit(code, symbols, options: new EmitOptions(debugInformationFormat: DebugInformationFormat.PortablePdb));
        Assert.Empty(result.Diagnostics.Where(each => each.Severity == DiagnosticSeverity.Error));
        var factory = Assembly.Load(code.ToArray(), symbols.ToArray()).GetType("Factory")!;
        return new Solution(
            factory.GetMethod("Raft")!.CreateDelegate<Func<IRaftHost, RaftServer>>(),
            factory.GetMethod("Service")!.CreateDelegate<Func<IServiceHost, KvService>>());
    }
}
