using System.Runtime.CompilerServices;
using Xunit;

namespace RaftKv.SystemTests.Kubernetes;

/// <summary>A test that is skipped without the programs of a <see cref="ControlPlane"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class KubernetesFactAttribute : FactAttribute
{
    public KubernetesFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) =>
        Skip = ControlPlane.Programs is null ? "Kubernetes is not installed." : null;
}
