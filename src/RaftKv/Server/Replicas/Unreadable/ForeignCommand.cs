namespace RaftKv.Server;

/// <summary>Asks a user's state machine about a command that another build may have written.</summary>
internal static class ForeignCommand
{
    /// <summary>A check that throws on an unknown format has refused it. That must not stop the server.</summary>
    public static string? WhyUnreadable<TResult>(IReplicaMachine<TResult> machine, ReadOnlyMemory<byte> command)
    {
        try
        {
            return machine.WhyUnreadable(command);
        }
        catch (Exception thrown) when (thrown is not OutOfMemoryException)
        {
            return $"WhyUnreadable has thrown {thrown.GetType().Name}: {thrown.Message}";
        }
    }
}
