using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Hashes of a replica's state at the same entries on all replicas. So replicas can be compared while clients write.
/// </summary>
internal sealed class StateHashes(Sizes sizes)
{
    private readonly Queue<StateHash> _hashes = new(sizes.KeptHashes);

    /// <summary>The latest hashes, oldest first.</summary>
    public IEnumerable<StateHash> Latest => _hashes;

    /// <summary>Remembers the hash at regular indexes.</summary>
    public void Applied<TResult>(LogIndex index, IReplicaMachine<TResult> machine)
    {
        if (index.Value % sizes.EntriesBetweenHashes != 0 || machine.StateHash is not (not 0 and var hash))
            return;
        if (_hashes.Count == sizes.KeptHashes)
            _hashes.Dequeue();
        _hashes.Enqueue(new StateHash(index, hash));
    }
}
