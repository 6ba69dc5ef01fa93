namespace RaftKv.Extensions;

/// <summary>The compiler's warning for the calls that need a replicated class.</summary>
internal static class ClassReflection
{
    public const string Reason =
        "A replicated class is called and serialized by reflection. In a trimmed or native program, use the store or "
        + "a state machine.";
}
