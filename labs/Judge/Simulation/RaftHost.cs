using Labs.Rules;
using Microsoft.Extensions.Logging;
using RaftKv.Platform;

namespace Labs.Simulation;

/// <summary>The host of one life of a server. It collects what a step sends and applies, for the judge.</summary>
/// <param name="id">The server.</param>
/// <param name="platform">The simulated machine.</param>
/// <param name="facts">Has the disks.</param>
/// <param name="supervisor">Counts the calls.</param>
/// <param name="runTimer">Runs the action of a named timer as a step.</param>
internal sealed class RaftHost(
    int id, NodePlatform platform, Facts facts, Supervisor supervisor, Action<string, Action> runTimer) : IRaftHost
{
    private readonly long _started = platform.Time.GetTimestamp();
    private readonly ILogger _logger = platform.Logging.CreateLogger(nameof(Print));
    private readonly Dictionary<string, ITimer> _timers = [];

    public int Id => id;

    public IReadOnlyList<int> Peers { get; } = [.. facts.Ids.Where(peer => peer != id)];

    public TimeSpan Now => platform.Time.GetElapsedTime(_started);

    /// <summary>The messages of the current step.</summary>
    public Queue<(int To, object Message)> Outbox { get; } = [];

    /// <summary>What the current step has for the service.</summary>
    public Queue<Delivery> Deliveries { get; } = [];

    public void Send(int to, object message)
    {
        ArgumentNullException.ThrowIfNull(message);
        supervisor.CountHostCall();
        if (to < 1 || to > facts.Servers)
            throw new ArgumentException($"There is no server {to}. The ids go from 1 to {facts.Servers}.");
        if (message is RequestVoteReply or AppendEntriesReply or InstallSnapshotReply)
            throw new ArgumentException("Return a reply from its handler. The host sends it.");
        // A real network copies a message, so the sender may reuse its list.
        Outbox.Enqueue((to, message is AppendEntries append ? append with { Entries = [.. append.Entries] } : message));
    }

    public void SetTimer(string name, int milliseconds, Action elapsed)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(milliseconds);
        ArgumentNullException.ThrowIfNull(elapsed);
        CancelTimer(name);
        var delay = TimeSpan.FromMilliseconds(milliseconds);
        _timers[name] = platform.Time.CreateTimer(_ => runTimer(name, elapsed), null, delay, Timeout.InfiniteTimeSpan);
    }

    public void CancelTimer(string name)
    {
        supervisor.CountHostCall();
        if (_timers.Remove(name, out var timer))
            timer.Dispose();
    }

    public int Random(int least, int most)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(least, most);
        return (int)(least + (long)(platform.Entropy.NextUInt64() % (ulong)((long)most - least + 1)));
    }

    public void Save(int currentTerm, int? votedFor, RaftLog log)
    {
        ArgumentNullException.ThrowIfNull(log);
        supervisor.CountHostCall();
        facts.Disks[id] = new SavedState(currentTerm, votedFor, log.Copy());
    }

    public SavedState? Load() => facts.Disks.TryGetValue(id, out var disk) ? disk with { Log = disk.Log.Copy() } : null;

    public void Apply(int index, object? command)
    {
        supervisor.CountHostCall();
        Deliveries.Enqueue(new Delivery(index, command, null));
    }

    public void Restore(Snapshot snapshot)
    {
        ArgumentNullException.ThrowIfNull(snapshot);
        supervisor.CountHostCall();
        if (snapshot.LastIncludedIndex != 0)
            Deliveries.Enqueue(new Delivery(snapshot.LastIncludedIndex, null, snapshot));
    }

    public void Print(string text)
    {
        supervisor.CountHostCall();
        _logger.Log(LogLevel.Debug, default, text, null, static (line, _) => line);
    }
}

/// <summary>A command for the service, or a snapshot.</summary>
internal readonly record struct Delivery(int Index, object? Command, Snapshot? Snapshot);
