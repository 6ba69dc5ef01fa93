using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.SystemTests.Sim;

/// <summary>A test that takes a picture of the manual again. It runs only on request.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class RewritingFactAttribute : FactAttribute
{
    public RewritingFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = Environment.GetEnvironmentVariable("RAFTKV_REWRITE_PICTURES") == "1"
        ? null
        : "Set RAFTKV_REWRITE_PICTURES=1 to take the pictures again.";
}
