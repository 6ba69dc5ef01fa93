using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using FsCheck.Xunit;
using RaftKv.Fixtures;

[assembly: SeededProperties]

namespace RaftKv.Fixtures;

/// <summary>
/// Gives all property tests a fixed seed. <c>RAFTKV_TEST_SEED</c> selects another: a number, <c>random</c>, or the pair
/// that a failed property prints.
/// </summary>
[AttributeUsage(AttributeTargets.Assembly)]
[SuppressMessage("Usage", "xUnit3003", Justification = "It marks an assembly, and no test.")]
internal sealed class SeededPropertiesAttribute : PropertiesAttribute
{
    public SeededPropertiesAttribute()
    {
        var seed = Environment.GetEnvironmentVariable("RAFTKV_TEST_SEED") is { Length: > 0 } text ? text : "20261122";
        if (seed != "random")
            Replay = ulong.TryParse(seed, CultureInfo.InvariantCulture, out _) ? $"{seed},7" : seed;
    }
}
