using RaftKv.KeyValue;
using RaftKv.Scheduling;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Cluster;

/// <summary>
/// Holds each callback of a node to its <see cref="TurnBudget"/>. Work takes no simulated time, so no other check
/// notices a loop that never pauses.
/// </summary>
internal sealed class TurnLengths(SimWorld world)
{
    public const string Property = "no turn exceeds its budget";

    /// <summary>
    /// A slice ends after a whole step, which may search the indexes several times. The first step of a watch makes the
    /// most searches.
    /// </summary>
    private const int SearchWork = 130;

    /// <summary>The same for a skip list, whose searches are longer, and vary with the heights of its nodes.</summary>
    private const int SkipListSearchWork = 400;

    private readonly Dictionary<int, Machine> _machines = [];

    // The budget of the node whose callback runs, and its total before.
    private TurnBudget? _budget;
    private long _totalBefore;
    private long _hurriedBefore;
    private int _searchWork;
    private bool _isHeapFull;

    public void Add(Machine machine)
    {
        _machines.Add(machine.Host.Index, machine);
        if (_machines.Count > 1)
            return;
        world.Scheduler.CallbackBegins += OnBegin;
        // Other checks read the state after a callback. That is no work of the node.
        world.Scheduler.CallbackEnded = OnEnd + world.Scheduler.CallbackEnded;
    }

    private void OnBegin(SimLoop loop)
    {
        var server = _machines.GetValueOrDefault(loop.Index)?.Server;
        // Until the store keeps history, a read cannot pause.
        _budget = server is { StateMachine.HasHistory: true } ? server.Turns : null;
        _isHeapFull = server is { Node.Memory.IsHeapFull: true };
        _totalBefore = _budget?.Total ?? 0;
        _hurriedBefore = _budget?.HurriedWork ?? 0;
        _searchWork = server?.StateMachine.State.Store is SkipListStore ? SkipListSearchWork : SearchWork;
    }

    private void OnEnd(SimLoop loop)
    {
        if (_budget is null)
            return;
        var work = _budget.Total - _totalBefore;
        var most = _budget.TurnWork + _searchWork;
        // Without the memory to wait, a large reply is encoded at once. All other work keeps to the budget.
        if (_isHeapFull)
            most += _budget.HurriedWork - _hurriedBefore;
        if (work > most)
            world.Fail(Property, $"{loop} has done {work} units of work at once, but may do {most}");
    }
}
