using Xunit;

namespace RaftKv.SystemTests.Kubernetes;

/// <summary>A test that is skipped without the programs of a <see cref="ControlPlane"/>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class KubernetesFactAttribute : FactAttribute
{
    public KubernetesFactAttribute() => Skip = ControlPlane.Programs is null ? "Kubernetes is not installed." : null;
}
