namespace RaftKv.Classes;

/// <summary>
/// Names the fields, commands, enum members or derived types that a type had in earlier versions of its replicated
/// class. A server drops the stored value of such a field, and rejects a call that needs one of the others. Keep the
/// member's code in the version that removes it, and delete it in the next.
/// </summary>
/// <param name="names">The stored names.</param>
[AttributeUsage(
    AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Interface | AttributeTargets.Enum,
    AllowMultiple = true)]
public sealed class RemovedAttribute(params string[] names) : Attribute
{
    /// <summary>The stored names.</summary>
    public IReadOnlyList<string> Names { get; } = names;
}
