namespace RaftKv.Classes;

/// <summary>
/// Lets a renamed field, property, type, enum member or method keep its name in snapshots and calls. So old and new
/// programs still understand each other.
/// </summary>
/// <param name="name">The name that it had when it was first stored.</param>
[AttributeUsage(
    AttributeTargets.Field | AttributeTargets.Property | AttributeTargets.Parameter | AttributeTargets.Method
    | AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Interface | AttributeTargets.Enum,
    Inherited = false)]
public sealed class StoredAsAttribute(string name) : Attribute
{
    /// <summary>The name in snapshots and calls.</summary>
    public string Name { get; } = name;
}
