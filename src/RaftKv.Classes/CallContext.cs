namespace RaftKv.Classes;

/// <summary>Gives <see cref="Replicated"/> its answers on this thread, until it is disposed.</summary>
internal sealed class CallContext : IDisposable
{
    private readonly CallContext? _outer = Current;

    public CallContext(int version)
    {
        Version = version;
        Current = this;
    }

    [field: ThreadStatic]
    public static CallContext? Current { get; private set; }

    public int Version { get; }

    public void Dispose() => Current = _outer;
}
