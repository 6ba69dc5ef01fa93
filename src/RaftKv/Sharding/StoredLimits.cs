using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Sharding;

/// <summary>
/// Keeps the limits of all nodes in the controller. After a power cut, nobody else knows those of a node that has not
/// come back.
/// </summary>
internal sealed class StoredLimits(
    Raft raft, KvStateMachine controller, ShardLoads loads, ShardCalls calls, BackgroundWork background)
{
    private readonly BackgroundJob _storing = new(background);

    /// <summary>The key in the controller. Its value is a <see cref="LoadReport"/> without shards.</summary>
    public static KvKey Key => KvKey.OfNodeLimits;

    /// <summary>Takes the stored limits of nodes that have not reported.</summary>
    public void Read()
    {
        if (ReadBytes() is { } bytes && LoadReport.Decode(bytes.Span) is { } stored)
            LoadReports.Learn(stored, loads);
    }

    /// <summary>Stores the known limits if they have changed, and if this node leads the controller.</summary>
    public void Write()
    {
        if (raft.Role != Role.Leader || !loads.Nodes.Any(node => node.Room is { HasLimit: true }))
            return;
        var stored = ReadBytes();
        var known = LoadReports.CreateStored(loads).Encode();
        if (stored is not { } bytes || !bytes.Span.SequenceEqual(known))
            _storing.Start(_ => SwapAsync(stored, known));
    }

    private ReadOnlyMemory<byte>? ReadBytes() => controller.Read(Key);

    /// <summary>A new leader may not have applied the last limits yet, so it replaces only what it has read.</summary>
    private async Task SwapAsync(ReadOnlyMemory<byte>? stored, byte[] known)
    {
        try
        {
            await calls.SwapAsync(Key, stored, known);
        }
        catch (ClerkException)
        {
            // The next round tries again.
        }
    }
}
