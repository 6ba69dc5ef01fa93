namespace RaftKv.Classes;

/// <summary>
/// Names the fields, commands, enum members or derived types that a type had in earlier versions of its replicated
/// class. A server drops the stored value of such a field. Without this, it refuses to lose anything.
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
