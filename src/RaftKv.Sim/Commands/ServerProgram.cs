using System.Diagnostics;
using System.Reflection;
using RaftKv.Sim.Runtime;

namespace RaftKv.Sim.Commands;

/// <summary>
/// Finds the server program for <c>sweep --program</c>. The tool's package contains it. A clone builds it here, so that
/// the other commands need not wait for its build.
/// </summary>
internal static class ServerProgram
{
    /// <param name="error">Receives the progress, or the reason why there is no program.</param>
    /// <param name="project">The folder of the program in a clone.</param>
    /// <returns>The path of the main assembly; null if there is none.</returns>
    public static string? Find(TextWriter error, string project = "src/RaftKv.Node")
    {
        var name = Path.GetFileName(project);
        var packed = Path.Combine(AppContext.BaseDirectory, "server", $"{name}.dll");
        if (File.Exists(packed))
            return packed;
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "RaftKv.sln")))
                return Build(Path.Combine(folder.FullName, project, $"{name}.csproj"), error);
        }

        error.WriteLine(
            $"There is no {packed}. For SimService.RaftKv, set CopyRaftKvServer to true in the test's project. "
            + "Use --program in the tool raftkv-sim, or in a clone of RaftKv.");
        return null;
    }

    private static string? Build(string project, TextWriter error)
    {
        PrivateRuntime.RequireLinux();
        error.WriteLine($"Building {Path.GetFileName(project)}.");
        var configuration = typeof(ServerProgram).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!;
        // A build server would outlive the build, and keep its output open.
        using var build = Process.Start(new ProcessStartInfo("dotnet",
        [
            "build", project, "-c", configuration.Configuration, "--disable-build-servers", "-t:Build",
            "-getProperty:TargetPath",
        ])
        {
            RedirectStandardOutput = true,
        })!;
        var path = build.StandardOutput.ReadToEnd().Trim();
        build.WaitForExit();
        if (build.ExitCode == 0)
            return path;
        error.WriteLine($"The build of {project} has failed, so --program cannot run.");
        return null;
    }
}
