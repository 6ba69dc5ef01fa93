namespace RaftKv.Classes;

/// <summary>
/// Marks a command that only <see cref="Replicated.CallAt"/> can call, and no client. The method may be private.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class TimerAttribute : Attribute;
