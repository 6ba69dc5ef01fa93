using System.Diagnostics;
using System.Text.RegularExpressions;
using RaftKv.Rigs;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Releases;

/// <summary>
/// The programs on the pages of 34dd2e9, compiled together so that the compiler starts once. Each gets a namespace and
/// a Main around its statements, and free ports instead of its own. Nothing else changes.
/// </summary>
public sealed partial class FirstReleaseExamples : IDisposable
{
    private readonly PageProgram _program;

    public FirstReleaseExamples()
    {
        var files = Directory.GetFiles(Path.Combine(Repository.Root, "tests/System/Releases/Examples-34dd2e9"));
        Assert.Equal(12, files.Length);
        _program = new PageProgram($$"""
            #pragma warning disable CS0618, CS1998
            await (Task)Type.GetType($"Example_{args[0]}.Example")!.GetMethod("Run")!.Invoke(null, [args[1..]])!;
            {{string.Concat(files.Select(Wrap))}}
            """);
        var errors = _program.Compile();
        Assert.True(errors.Length == 0, errors);
        _program.CopyLibraries();
    }

    /// <summary>Starts an example.</summary>
    /// <param name="name">The name of its file.</param>
    /// <param name="address">Stands for the ports 7001 to 7003.</param>
    /// <param name="port">Stands for the port 7100.</param>
    /// <param name="arguments">Its arguments.</param>
    public Process Start(string name, string address = "", int port = 0, params string[] arguments)
    {
        var configuration = Path.Combine(AppContext.BaseDirectory, "RaftKv.SystemTests.runtimeconfig.json");
        var directory = Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(_program.Assembly)!, name));
        return Process.Start(
            new ProcessStartInfo(
                "dotnet", ["exec", "--runtimeconfig", configuration, _program.Assembly, name, .. arguments])
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
                WorkingDirectory = directory.FullName,
                Environment = { ["ADDRESS"] = address, ["PORT"] = $"{port}" },
            })!;
    }

    public void Dispose() => _program.Dispose();

    private static string Wrap(string file)
    {
        var text = Addresses().Replace(File.ReadAllText(file), """Environment.GetEnvironmentVariable("ADDRESS")!""")
            .Replace("7100", """int.Parse(Environment.GetEnvironmentVariable("PORT")!)""", StringComparison.Ordinal);
        var parts = Parts().Match(text).Groups;
        return $$"""
            namespace Example_{{Path.GetFileNameWithoutExtension(file)}}
            {
            {{parts["usings"]}}
            static class Example
            {
            public static async Task Run(string[] args)
            {
            {{parts["statements"]}}
            }
            }
            {{parts["types"]}}
            }

            """;
    }

    [GeneratedRegex("""
        "(127\.0\.0\.1:700\d,?)+"
        """)]
    private static partial Regex Addresses();

    [GeneratedRegex(
        @"\A(?<usings>(using [\w.]+;\n)+)(?<statements>.*?)(?<types>\n(public|sealed|record) .*)?\z",
        RegexOptions.Singleline)]
    private static partial Regex Parts();
}
