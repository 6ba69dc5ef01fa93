namespace RaftKv.Classes;

/// <summary>
/// Marks a public method of a replicated class that changes nothing. One server answers it, without an entry in the
/// log. Every other public method is a command.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class QueryAttribute : Attribute;
