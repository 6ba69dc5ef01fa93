namespace RaftKv.Sim.World;

/// <summary>Why a connection has ended without its owner's wish.</summary>
internal enum CloseCause
{
    ClosedByPeer,
    Reset,
    TimedOut,
    Broken,
}
