using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Hosting;

namespace RaftKv.SystemTests.Documents;

/// <summary>
/// A program from a page. It is compiled like the Program.cs of a new console project that references the packages of
/// this repository, so it can only use public types.
/// </summary>
internal sealed class PageProgram(string text) : IDisposable
{
    /// <summary>The global usings of a new console program.</summary>
    private const string ImplicitUsings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Net.Http.Json;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    /// <summary>The additional global using of a new web project that the pages need.</summary>
    private const string WebUsings = "global using Microsoft.AspNetCore.Builder;";

    private static readonly string _webFramework = Path.GetDirectoryName(typeof(WebApplication).Assembly.Location)!;
    private static readonly string _runtime = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
    private readonly TemporaryDirectory _directory = new();

    /// <summary>The compiled program.</summary>
    public string Assembly => _directory.File("program.dll");

    public void Dispose() => _directory.Dispose();

    /// <returns>The errors of the compiler; empty if there are none.</returns>
    public string Compile()
    {
        File.WriteAllText(_directory.File("Program.cs"), text);
        var isWeb = text.Contains("WebApplication", StringComparison.Ordinal);
        File.WriteAllText(_directory.File("Usings.cs"), ImplicitUsings + (isWeb ? WebUsings : ""));
        var references = Libraries().Append(Path.Combine(_runtime, "Microsoft.Win32.Primitives.dll"))
            .Concat(Directory.GetFiles(_runtime, "System*.dll"))
            .Concat(Directory.GetFiles(_runtime, "Microsoft.Extensions*.dll"))
            .Concat(isWeb ? Directory.GetFiles(_webFramework, "Microsoft.AspNetCore*.dll") : [])
            .Where(file => !file.EndsWith(".Native.dll", StringComparison.Ordinal));
        File.WriteAllLines(_directory.File("arguments.rsp"),
        [
            "-nologo", "-nostdlib", "-nullable", $"-out:{_directory.File("program.dll")}",
            _directory.File("Program.cs"), _directory.File("Usings.cs"),
            .. references.Select(library => $"-r:{library}"),
        ]);
        var (exitCode, errors) = Run(Compiler(), "-noconfig", $"@{_directory.File("arguments.rsp")}");
        return exitCode == 0 ? errors : $"{errors}exit code {exitCode}";
    }

    /// <summary>Puts the libraries beside the program.</summary>
    public void CopyLibraries()
    {
        foreach (var library in Libraries())
            File.Copy(library, _directory.File(Path.GetFileName(library)));
    }

    /// <summary>The libraries of the repository and their dependencies, and those of a program with a host.</summary>
    private static IEnumerable<string> Libraries() => Directory.GetFiles(AppContext.BaseDirectory, "*.dll")
        .Concat(Directory.GetFiles(Path.GetDirectoryName(typeof(Host).Assembly.Location)!, "Microsoft.Extensions*.dll"))
        .DistinctBy(Path.GetFileName)
        .Where(file => Path.GetFileName(file) is var name
            && (name.StartsWith("RaftKv", StringComparison.Ordinal)
                || name.StartsWith("Microsoft.Extensions", StringComparison.Ordinal)
                || name is "Google.Protobuf.dll" or "System.IO.Hashing.dll" or "DistributedLock.Core.dll")
            && name is not "RaftKv.Rigs.dll");

    private (int ExitCode, string Output) Run(params string[] arguments)
    {
        var run = Process.RunAndCaptureText(new ProcessStartInfo("dotnet", arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetDirectoryName(Assembly),
        });
        return (run.ExitStatus.ExitCode, run.StandardOutput);
    }

    /// <summary>Finds the compiler of the newest SDK next to the runtime of this test.</summary>
    private static string Compiler() => Directory.GetDirectories(Path.Combine(_runtime, "../../../sdk"))
        .Select(sdk => Path.Combine(sdk, "Roslyn/bincore/csc.dll")).Where(File.Exists).Order().Last();
}
