using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using RaftKv.Platform;

namespace RaftKv.Diagnostics;

/// <summary>
/// Checks of internal facts, such as a counter or an owner. They run in the simulator and in tests, but not in
/// production. An assertion must change nothing, and must count no work.
/// </summary>
internal static class Assertions
{
    /// <summary>The property that a failed assertion violates.</summary>
    public const string Property = "assertions hold";

    private const string Switch = "RaftKv.Assertions";

    /// <summary>Whether the program's runtime configuration has the switch. Compilers treat it as a constant.</summary>
    [FeatureSwitchDefinition(Switch)]
    public static bool AreOn { get; } = AppContext.TryGetSwitch(Switch, out var isOn) && isOn;

    /// <summary>Asserts that a callback runs on its loop.</summary>
    public static void OnLoop(NodeLoop loop, [CallerMemberName] string callback = "")
    {
        if (AreOn && !loop.IsCurrent)
            throw Failed($"{callback} runs outside its loop");
    }

    /// <summary>Returns the exception to throw. The loop throws it, too, so that no caller can swallow it.</summary>
    /// <param name="details">The numbers that contradict the fact.</param>
    public static InvariantViolationException Failed(string details)
    {
        var violation = new InvariantViolationException(Property, details);
        if (SynchronizationContext.Current is NodeLoop loop)
            loop.Post(_ => throw new InvariantViolationException(Property, details), null);
        return violation;
    }
}
