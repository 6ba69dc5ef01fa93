namespace RaftKv.Client;

/// <summary>Lets a limited number of callers go on at a time, first come, first served. Use it on the loop.</summary>
/// <remarks>The runtime's semaphore would use the thread pool and the real clock.</remarks>
/// <param name="count">The number of permits.</param>
internal sealed class Permits(int count)
{
    private readonly LinkedList<Permit> _queue = [];
    private int _granted;

    /// <summary>Asks for a permit. Dispose the result, whether or not it was granted.</summary>
    public Permit Request()
    {
        var permit = new Permit(this);
        _queue.AddLast(permit.Node);
        GrantNext();
        return permit;
    }

    private void End(Permit permit)
    {
        if (permit.IsGranted)
            _granted--;
        else
            _queue.Remove(permit.Node);
        GrantNext();
    }

    private void GrantNext()
    {
        if (_granted == count || _queue.First is not { Value: var next })
            return;
        _queue.RemoveFirst();
        _granted++;
        next.Signal.Set();
    }

    /// <summary>A permit, or the request for one.</summary>
    public sealed class Permit : IDisposable
    {
        private readonly Permits _owner;

        public Permit(Permits owner)
        {
            _owner = owner;
            Node = new LinkedListNode<Permit>(this);
        }

        /// <summary>Set when the permit is granted.</summary>
        public LoopSignal Signal { get; } = new();

        public bool IsGranted => Node.List is null;

        public LinkedListNode<Permit> Node { get; }

        /// <summary>Returns the permit, or leaves the queue.</summary>
        public void Dispose() => _owner.End(this);
    }
}
