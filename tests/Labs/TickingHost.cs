namespace Labs.Tests;

/// <summary>
/// Gives a Raft the timers of etcd's: one short timer ticks, and each time-out is a number of ticks. Such a server does
/// not notice that its clock has jumped, or that it was paused.
/// </summary>
public sealed class TickingHost(IRaftHost host) : IRaftHost
{
    private const int TickMilliseconds = 50;

    private readonly SortedDictionary<string, (long Tick, Action Elapsed)> _timers = new(StringComparer.Ordinal);
    private long _ticks;
    private bool _isTicking;

    public int Id => host.Id;

    public IReadOnlyList<int> Peers => host.Peers;

    public TimeSpan Now => TimeSpan.FromMilliseconds(_ticks * TickMilliseconds);

    public void SetTimer(string name, int milliseconds, Action elapsed)
    {
        _timers[name] = (_ticks + Math.Max(1, milliseconds / TickMilliseconds), elapsed);
        if (!_isTicking)
            host.SetTimer("tick", TickMilliseconds, Tick);
        _isTicking = true;
    }

    public void CancelTimer(string name) => _timers.Remove(name);

    public void Send(int to, object message) => host.Send(to, message);

    public int Random(int least, int most) => host.Random(least, most);

    public void Save(int currentTerm, int? votedFor, RaftLog log) => host.Save(currentTerm, votedFor, log);

    public SavedState? Load() => host.Load();

    public void Apply(int index, object? command) => host.Apply(index, command);

    public void Restore(Snapshot snapshot) => host.Restore(snapshot);

    public void Print(string text) => host.Print(text);

    private void Tick()
    {
        host.SetTimer("tick", TickMilliseconds, Tick);
        _ticks++;
        while (_timers.FirstOrDefault(timer => timer.Value.Tick <= _ticks) is { Key: { } name } due)
        {
            _timers.Remove(name);
            due.Value.Elapsed();
        }
    }
}
