namespace RaftKv.Classes;

/// <summary>Marks a command that makes the state smaller. Servers accept it even when their memory is full.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class FreesMemoryAttribute : Attribute;
