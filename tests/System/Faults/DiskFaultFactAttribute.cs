using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.SystemTests.Faults;

/// <summary>A test that needs <see cref="DiskFaultLibrary"/>; skipped where that cannot be used.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class DiskFaultFactAttribute : FactAttribute
{
    public DiskFaultFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = DiskFaultLibrary.Missing;
}

/// <summary>A theory that needs <see cref="DiskFaultLibrary"/>; skipped where that cannot be used.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class DiskFaultTheoryAttribute : TheoryAttribute
{
    public DiskFaultTheoryAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = DiskFaultLibrary.Missing;
}
