using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Search;

/// <summary>Writes a run of a <see cref="CoreCluster"/> into the trace of a world, for replays and pictures.</summary>
/// <param name="scheduler">The world's scheduler.</param>
/// <param name="servers">The number of servers.</param>
/// <param name="incidents">The incident of each deviation, in their order.</param>
internal sealed class CoreTrace(Scheduler scheduler, int servers, Queue<Incident> incidents)
{
    private readonly SimLoop[] _loops =
        [.. Enumerable.Range(0, servers).Select(index => new SimLoop(scheduler, $"n{index + 1}", index, 1))];

    private readonly NodeState?[] _shown = new NodeState?[servers];

    public IReadOnlyList<string> Names => [.. _loops.Select(loop => loop.Name)];

    public void Begin(Deviation deviation)
    {
        var loop = deviation.Kind == DeviationKind.Heal ? null : LoopOf(new NodeId(deviation.Server));
        scheduler.Trace.Incident = incidents.Dequeue();
        scheduler.Record(loop, TraceKind.Fault, (long)deviation.Kind, deviation.For, $"{deviation}");
        scheduler.Trace.Incident = null;
    }

    public void Started(Raft raft)
    {
        // A spare server gets its lane in the picture when it is added.
        if (raft.IsBlank && _shown[raft.Id.Value - 1] is null)
            return;
        scheduler.Record(LoopOf(raft.Id), TraceKind.Start, 0, 0, $"starts in term {raft.Term}");
        Show(raft);
    }

    public void Crashed(NodeId id) => scheduler.Record(LoopOf(id), TraceKind.Crash, 0, 1, $"the power failed");

    public void Delivered(in Message message, int sentAt) => scheduler.Record(
        LoopOf(message.To), TraceKind.Deliver, message.From.Value, message.Number, $"from {message.From}, {message}",
        sentAt * TimeSpan.TicksPerMillisecond, $"{message.From}");

    public void Lost(in Message message) => scheduler.Record(
        LoopOf(message.From), TraceKind.Lose, message.To.Value, message.Number, $"to {message.To}, {message}",
        scheduler.NowTicks, $"{message.To}");

    public void Show(Raft raft)
    {
        var loop = LoopOf(raft.Id);
        var earlier = _shown[loop.Index];
        var state = RaftState.Of(raft, earlier);
        if (earlier?.LooksLike(state) ?? raft.IsBlank)
            return;
        _shown[loop.Index] = state;
        scheduler.Trace.States?.Add(new StateChange(scheduler.NowTicks, loop.Name, state));
        scheduler.Record(loop, TraceKind.State, ((long)raft.Role << 56) | state.Term, state.Commit, $"{state}");
    }

    private SimLoop LoopOf(NodeId id) => _loops[id.Value - 1];
}
