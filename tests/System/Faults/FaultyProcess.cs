using System.Diagnostics;
using System.Reflection;
using Xunit;
using Xunit.MicrosoftTestingPlatform;

namespace RaftKv.SystemTests.Faults;

/// <summary>Runs a part of a test in a process of its own, in which disk calls can fail.</summary>
internal static class FaultyProcess
{
    private const string Command = "run-method";

    /// <summary>
    /// Runs a static method in a new process and passes on its failure. The method calls
    /// <see cref="DiskFaultLibrary.SetHere"/> to make calls fail.
    /// </summary>
    /// <param name="work">The method. Its argument is <paramref name="folder"/>.</param>
    /// <param name="folder">The folder in which calls can fail.</param>
    /// <param name="exitCode">The expected exit code of the process; 137 after KILL.</param>
    /// <param name="rule">The fault that is active from the start.</param>
    public static async Task RunAsync(Func<string, Task> work, string folder, int exitCode = 0, string rule = "")
    {
        using var faults = new DiskFaultLibrary(folder);
        faults.Set(rule);
        var method = work.Method;
        var start = new ProcessStartInfo(
            "dotnet",
            [method.DeclaringType!.Assembly.Location, Command, method.DeclaringType.FullName!, method.Name, folder])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in faults.Variables)
            start.Environment[name] = value;
        var run = await Process.RunAndCaptureTextAsync(start);
        Assert.True(
            run.ExitStatus.ExitCode == exitCode,
            $"{method.Name} ended with {run.ExitStatus.ExitCode}, not {exitCode}:\n"
            + run.StandardOutput + run.StandardError);
    }

    /// <summary>The entry point of the new process, and of the tests.</summary>
    public static async Task<int> Main(string[] arguments)
    {
        if (arguments is not [Command, var type, var method, var folder])
            return await TestPlatformTestFramework.RunAsync(
                arguments, SelfRegisteredExtensions.AddSelfRegisteredExtensions);

        const BindingFlags Any = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
        var work = typeof(FaultyProcess).Assembly.GetType(type)!.GetMethod(method, Any)!;
        await work.CreateDelegate<Func<string, Task>>()(folder);
        return 0;
    }
}
