using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>The storage device of a node. It survives crashes of the node.</summary>
internal interface IStorageDevice
{
    /// <summary>Names what a power loss could remove now; empty if everything is flushed.</summary>
    string Unflushed { get; }

    /// <summary>Opens the disk for a new incarnation of the node, whose loop runs the completions.</summary>
    IDisk Attach(SimLoop loop);

    /// <summary>
    /// Drops the pending operations of an incarnation whose loop has stopped. A power loss also loses any subset of the
    /// writes that were not flushed.
    /// </summary>
    void Crash(bool isPowerLoss);
}
