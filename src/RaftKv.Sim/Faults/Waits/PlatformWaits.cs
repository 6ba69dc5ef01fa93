using System.Reflection;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Faults;

/// <summary>
/// Tells the waits of nodes apart, and counts them. A node can wait only through its platform or its log. So a wait
/// needs no name: it is known by its callback, its operation of the disk, its message or its entry.
/// </summary>
internal sealed class PlatformWaits
{
    private readonly Dictionary<(object Kind, bool Leads), int> _counts = [];
    private readonly Dictionary<Machine, MethodInfo> _lastOnDisk = [];

    /// <summary>Counts a wait.</summary>
    /// <param name="machine">The machine whose turn it is.</param>
    /// <param name="awaited">A new entry, or the argument of <see cref="Scheduler.WaitBegins"/>.</param>
    /// <returns>How many waits of its kind the run has had.</returns>
    public int Count(Machine machine, object awaited)
    {
        var key = (KindOf(machine, awaited), machine.Server?.Replica.Raft.Role == Role.Leader);
        return _counts[key] = _counts.GetValueOrDefault(key) + 1;
    }

    public static string Describe(object awaited) => awaited switch
    {
        LogEntry => "a commit",
        Packet => "another host",
        Action => "its disk",
        TimerCallback => "a timer",
        _ => "a turn",
    };

    private static object KindOf(Packet packet)
    {
        var bytes = packet.Bytes;
        if (!new FrameReader(Frame.DefaultMaxBodyBytes).TryRead(ref bytes, out var frame))
            return packet.Kind;
        return frame.Kind == FrameKind.PeerMessage && MessageCodec.TryRead(frame.Body, out var message, out _)
            ? message.Kind
            : (frame.Kind, frame.Route.Service);
    }

    private object KindOf(Machine machine, object awaited) => awaited switch
    {
        LogEntry { Kind: EntryKind.Command } entry => KvCommand.Decode(entry.Data).Operation,
        LogEntry entry => entry.Kind,
        Packet packet => KindOf(packet),
        Action operation => OnDisk(machine, operation.Method),
        // The runtime uses other callbacks while somebody listens to its events, which must not change a run.
        Delegate { Method: var method } when method.Module != typeof(Task).Module => method,
        _ => awaited.GetType(),
    };

    /// <summary>The operation before it tells the flush of a new file from that of the log.</summary>
    private (MethodInfo?, MethodInfo) OnDisk(Machine machine, MethodInfo operation)
    {
        var before = _lastOnDisk.GetValueOrDefault(machine);
        _lastOnDisk[machine] = operation;
        return (before, operation);
    }
}
