using RaftKv.Scheduling;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>One share of a node's turns. Its next turn waits until all stalls have ended.</summary>
internal sealed class StalledShare(SimLoop loop, TurnShare share, int sliceWork)
{
    private int _stalls;
    private Action? _heldTurn;

    public TurnShare Share => share;

    /// <summary>Uses the share up, and holds its next turn back.</summary>
    /// <returns>Ends this stall. Call it once.</returns>
    public Action Stall()
    {
        _stalls++;
        share.Spend(sliceWork);
        return End;
    }

    /// <summary>Runs the turn that renews the share, or holds it back.</summary>
    public void Run(Action turn)
    {
        if (_stalls > 0)
            _heldTurn = turn;
        else
            turn();
    }

    public void EndAll()
    {
        _stalls = 0;
        if (_heldTurn is not { } turn)
            return;
        _heldTurn = null;
        loop.Post(_ => Run(turn), null);
    }

    private void End()
    {
        if (_stalls > 1)
            _stalls--;
        else
            EndAll();
    }
}
