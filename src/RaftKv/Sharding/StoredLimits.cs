using Google.Protobuf;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Scheduling;
using RaftKv.Server;

namespace RaftKv.Sharding;

/// <summary>Keeps the limits of all nodes in the controller, under <see cref="LoadReports.LimitsKey"/>.</summary>
internal sealed class StoredLimits(KvServer controller, ShardLoads loads, ShardCalls calls, BackgroundWork background)
{
    private readonly BackgroundJob _storing = new(background);

    /// <summary>Takes the stored limits of nodes that have not reported.</summary>
    public void Read()
    {
        if (ReadBytes() is { } bytes && LoadReports.TryRead(bytes.Span, out var stored))
            LoadReports.Learn(stored, loads);
    }

    /// <summary>Stores the known limits if they have changed, and if this node leads the controller.</summary>
    public void Write()
    {
        if (controller.Replica.Raft.Role != Role.Leader || !loads.Nodes.Any(node => node.Room is { HasLimit: true }))
            return;
        var stored = ReadBytes();
        var known = LoadReports.OfLimits(loads).ToByteArray();
        if (stored is not { } bytes || !bytes.Span.SequenceEqual(known))
            _storing.Start(_ => SwapAsync(stored, known));
    }

    private ReadOnlyMemory<byte>? ReadBytes() => controller.StateMachine.Read(LoadReports.LimitsKey);

    /// <summary>A new leader may not have applied the last limits yet, so it replaces only what it has read.</summary>
    private async Task SwapAsync(ReadOnlyMemory<byte>? stored, byte[] known)
    {
        try
        {
            await calls.SwapAsync(LoadReports.LimitsKey, stored, known);
        }
        catch (ClerkException)
        {
            // The next round tries again.
        }
    }
}
