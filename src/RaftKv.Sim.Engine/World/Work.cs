namespace RaftKv.Sim.World;

/// <summary>Work that is ready to run: a posted callback, or an event that is due.</summary>
/// <param name="loop">The loop on which it runs; null for the world itself.</param>
/// <param name="target">A <see cref="SendOrPostCallback"/> or a <see cref="SimEvent"/>.</param>
/// <param name="state">The state of the callback.</param>
/// <param name="argument">The argument of the event.</param>
internal readonly struct Work(SimLoop? loop, object target, object? state, long argument)
{
    public SimLoop? Loop { get; } = loop;

    public void Run()
    {
        if (target is SendOrPostCallback callback)
            callback(state);
        else
            ((SimEvent)target).Fire(argument);
    }

    public void Discard() => (target as SimEvent)?.Discard(argument);
}
