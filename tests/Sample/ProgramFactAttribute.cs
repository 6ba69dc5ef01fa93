using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.Sample;

/// <summary>Skips a test on Windows and macOS, where <c>ProgramTest</c> would throw.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ProgramFactAttribute : FactAttribute
{
    public ProgramFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = OperatingSystem.IsLinux() ? null : "The simulator runs compiled programs on Linux only.";
}
