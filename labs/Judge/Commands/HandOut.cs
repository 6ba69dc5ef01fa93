using System.Reflection;
using System.Text.RegularExpressions;

namespace Labs.Commands;

/// <summary>
/// <c>hand-out</c>: writes the skeleton, the pages and the built judge into a folder. Each file keeps its place in the
/// clone, so the paths and the commands on the pages hold in both.
/// </summary>
internal static partial class HandOut
{
    private const string Readme = """
        # Write your own Raft

        In five labs, you write a Raft server and a key-value service on it, and a simulator grades them. You need
        the .NET 11 SDK, and nothing else.

        ```sh
        cd labs
        dotnet run -- 1
        ```

        Read [how the labs work](docs/learn/labs.md), and then [lab 1](docs/learn/lab-1.md). The pages also mention
        lessons, which are animations of Raft. They are not in this folder: ask your course for their address.

        The labs are part of RaftKv, under the [MIT licence](LICENSE). The libraries of Microsoft, the .NET Foundation
        and Mono.Cecil in `labs/Judge/lib` have that licence, too.

        """;

    /// <summary>The settings that the project gets from the clone, and the judge in place of its project.</summary>
    private const string Properties = """
        <Project>
          <PropertyGroup>
            <Configuration Condition="'$(Configuration)' == ''">Release</Configuration>
            <TargetFramework>net11.0</TargetFramework>
            <Nullable>enable</Nullable>
            <ImplicitUsings>enable</ImplicitUsings>
            <InvariantGlobalization>true</InvariantGlobalization>
            <!-- Ignore the settings of any repository around this folder. -->
            <ImportDirectoryBuildTargets>false</ImportDirectoryBuildTargets>
            <ImportDirectoryPackagesProps>false</ImportDirectoryPackagesProps>
            <!-- These steps would only slow each build down. -->
            <UseAppHost>false</UseAppHost>
            <RunAnalyzersDuringBuild>false</RunAnalyzersDuringBuild>
            <EnableSourceControlManagerQueries>false</EnableSourceControlManagerQueries>
            <ProduceReferenceAssembly>false</ProduceReferenceAssembly>
            <GenerateDependencyFile>false</GenerateDependencyFile>
            <GenerateAssemblyInfo>false</GenerateAssemblyInfo>
            <EnableNETAnalyzers>false</EnableNETAnalyzers>
            <NuGetAudit>false</NuGetAudit>
          </PropertyGroup>
          <ItemGroup>
            <Reference Include="$(MSBuildThisFileDirectory)Judge/lib/*.dll" />
          </ItemGroup>
          <Target Name="SkipGeneratorsForNativeCalls" BeforeTargets="CoreCompile">
            <ItemGroup>
              <Analyzer Remove="@(Analyzer)" Condition="$([System.String]::new('%(Filename)').Contains('.Interop.'))" />
            </ItemGroup>
          </Target>
        </Project>

        """;

    private static readonly string[] _files =
    [
        "LICENSE", "global.json", "docs/learn/lab*.md", "docs/reference/labs.md", "labs/README.md", "labs/Labs.csproj",
        "labs/Program.cs", "labs/MyRaft.cs", "labs/MyService.cs", "labs/Judge/Api/*.cs", "labs/Judge/Rules/Rule.cs",
        "src/Terminals/Utf8Console.cs",
    ];

    /// <param name="clone">The root of a clone.</param>
    /// <param name="folder">A new or empty folder.</param>
    /// <param name="output">Receives the result.</param>
    /// <returns>The exit code.</returns>
    public static int Run(string clone, string folder, TextWriter output)
    {
        try
        {
            if (ProblemOf(clone, folder) is { } problem)
            {
                output.WriteLine(problem);
                return ExitCode.WrongUsage;
            }

            Write(clone, folder);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            output.WriteLine($"Cannot write the hand-out to '{folder}': {failure.Message}");
            return ExitCode.WrongUsage;
        }

        output.WriteLine($"Wrote the hand-out to {Path.GetFullPath(folder)}. Students begin with its README.md.");
        return ExitCode.Passed;
    }

    private static string? ProblemOf(string clone, string folder)
    {
        if (!File.Exists(Path.Combine(clone, "labs", "Judge", "Labs.Judge.csproj")))
            return "Run this command in the folder labs of a clone of RaftKv.";
        if (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder).Any())
            return $"'{folder}' is not empty. Name a new folder, so that nobody's work is overwritten.";
        foreach (var (file, firstLab) in new[] { ("MyRaft.cs", 1), ("MyService.cs", 5) })
        {
            var code = File.ReadAllText(Path.Combine(clone, "labs", file));
            if (!code.Contains($"{nameof(NotWrittenException)}(lab: {firstLab})", StringComparison.Ordinal))
                return $"labs/{file} solves lab {firstLab}. Write the hand-out from a clone that has the skeleton.";
        }

        return null;
    }

    private static void Write(string clone, string folder)
    {
        var root = Directory.CreateDirectory(folder).FullName;
        foreach (var file in _files.SelectMany(pattern => Directory.GetFiles(clone, pattern)))
            Copy(file, Path.Combine(root, Path.GetRelativePath(clone, file)));
        foreach (var library in LibrariesOf(typeof(HandOut).Assembly).Distinct())
            Copy(library, Path.Combine(root, "labs", "Judge", "lib", Path.GetFileName(library)));
        // An editor shows these comments.
        var comments = Path.ChangeExtension(typeof(HandOut).Assembly.Location, ".xml");
        Copy(comments, Path.Combine(root, "labs", "Judge", "lib", Path.GetFileName(comments)));
        File.WriteAllText(Path.Combine(root, "labs", "Directory.Build.props"), Properties);
        File.WriteAllText(Path.Combine(root, ".gitignore"), "bin/\nobj/\nfailures/\n");
        File.WriteAllText(Path.Combine(root, "README.md"), Readme);
        foreach (var page in Directory.GetFiles(root, "*.md", SearchOption.AllDirectories))
            RemoveDeadLinks(page);
    }

    /// <summary>The files of an assembly and of all that it needs, apart from the framework.</summary>
    private static IEnumerable<string> LibrariesOf(Assembly assembly) => assembly.GetReferencedAssemblies()
        .Where(name => File.Exists(Path.Combine(AppContext.BaseDirectory, $"{name.Name}.dll")))
        .SelectMany(name => LibrariesOf(Assembly.Load(name)))
        .Prepend(assembly.Location);

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(to)!);
        File.Copy(from, to);
    }

    /// <summary>Turns the links to the rest of the manual into plain text.</summary>
    private static void RemoveDeadLinks(string page)
    {
        var text = LocalLink().Replace(File.ReadAllText(page), link =>
        {
            var target = Path.Combine(Path.GetDirectoryName(page)!, link.Groups["path"].Value);
            return Path.Exists(target) ? link.Value : link.Groups["text"].Value;
        });
        File.WriteAllText(page, text);
    }

    [GeneratedRegex(@"\[(?<text>[^\[\]]+)\]\((?![a-z]+:)(?<path>[^)#]*)[^)]*\)")]
    private static partial Regex LocalLink();
}
