using System.Reflection;
using Xunit;

namespace RaftKv.RuntimeAsync.Tests;

public sealed class BuildTests
{
    [Fact]
    public void The_compiler_has_left_async_methods_to_the_runtime()
    {
        var method = new Func<Task>(async () => await Task.Yield()).Method;

        Assert.True(method.MethodImplementationFlags.HasFlag(MethodImplAttributes.Async));
    }
}
