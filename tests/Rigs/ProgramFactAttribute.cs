using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.Rigs;

/// <summary>A test that runs a compiled program in the simulator. It is skipped on other systems than Linux.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProgramFactAttribute : FactAttribute
{
    public ProgramFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = Missing;

    /// <summary>Why such a test is skipped; null on Linux.</summary>
    public static string? Missing =>
        OperatingSystem.IsLinux() ? null : "The simulator runs compiled programs on Linux only.";
}

/// <summary>Like <see cref="ProgramFactAttribute"/>, for a theory.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProgramTheoryAttribute : TheoryAttribute
{
    public ProgramTheoryAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = ProgramFactAttribute.Missing;
}
