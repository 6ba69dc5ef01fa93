namespace RaftKv.Classes;

/// <summary>
/// Lets a class with a version take the idempotency keys of
/// <see cref="ReplicatedClient{T}.CallOnceAsync{TResult}"/>. Raise the version when you add or change it.
/// </summary>
/// <param name="seconds">
/// How long the servers keep a key, with the arguments and the result of its call. It counts in
/// <see cref="Replicated.Time"/>, from the first call on.
/// </param>
[AttributeUsage(AttributeTargets.Class)]
public sealed class IdempotencyKeysAttribute(int seconds) : Attribute
{
    /// <summary>How long the servers keep a key.</summary>
    public int Seconds { get; } = seconds;
}
