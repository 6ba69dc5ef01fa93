namespace RaftKv.Consensus;

/// <summary>
/// A view of the whole state for a snapshot that may be given up. Unless it is confirmed,
/// <see cref="IStateMachine{TResult}.CutChanges"/> goes on from the cut before it.
/// </summary>
internal interface IOptionalCut : ISnapshotCut
{
    /// <summary>Lets later changes build on this cut, because it is saved. Call it before the disposal.</summary>
    void Confirm();
}
