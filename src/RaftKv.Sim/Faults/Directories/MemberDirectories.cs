using RaftKv.Consensus;
using RaftKv.Sim.Checks;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Faults;

/// <summary>
/// The own directory of a member, and the one that it uses instead. That substitute becomes its own when it gets data,
/// which must not happen to a voter that has taken part. Change the directory only while no node runs.
/// </summary>
internal sealed class MemberDirectories(SimWorld world, SimCluster cluster, Machine machine)
{
    private Volume _own = new(machine.Directory);
    private Volume? _substitute;
    private Action? _restoreChecks;
    private bool _wasVoterAtLoss;
    private int _created;
    private TimeSpan _newUntil = TimeSpan.MinValue;

    public Machine Machine => machine;

    /// <summary>The directory in use.</summary>
    public Volume Current => _substitute ?? _own;

    public bool IsWithoutOwn => _substitute is not null;

    /// <summary>Whether the member lacks a directory with which it has taken part.</summary>
    public bool HasForgotten => IsWithoutOwn && _own.HasTakenPart;

    private KnownGroup Group => cluster.Current.Groups[0];

    /// <summary>Whether the member has had a directory without a durable term at any time since then.</summary>
    public bool WasNewSince(TimeSpan time) => !Current.HasDurableTerm || _newUntil >= time;

    public void UseEmpty()
    {
        DropSubstitute();
        _restoreChecks = Group.SetAside(machine.Member.Id);
        _substitute = new Volume($"empty{++_created}");
        _wasVoterAtLoss = Group.Members?.IsVoter(machine.Member.Id) == true;
        Mount("an empty directory");
    }

    public void UseOwn()
    {
        if (!IsWithoutOwn)
            return;
        DropSubstitute();
        cluster.Situations.Reach(Situation.DirectoryReturned);
        Mount("its own directory again");
    }

    /// <summary>Gives up the directory in use, because it belongs to another cluster now.</summary>
    public void Discard()
    {
        if (IsWithoutOwn)
        {
            UseOwn();
            return;
        }

        UseEmpty();
        KeepSubstitute();
    }

    /// <summary>Call this whenever the member's core may have changed, before the other checks see it.</summary>
    public void Observe(Raft raft)
    {
        if (!Current.HasDurableTerm)
            _newUntil = world.Now;
        Current.HasDurableTerm |= raft.DurableHardState.Term > Term.Zero;
        if (raft.IsBlank)
            return;
        // A lone founder has drawn the fingerprint of the cluster.
        var takesPart = raft.Term > Term.Zero || raft.Configuration.Members.Count == 1;
        if (HasForgotten && !takesPart)
            return;
        if (HasForgotten)
        {
            Promise.OneDirectory.Require(
                !_wasVoterAtLoss,
                $"{machine.Address} takes part in term {raft.Term} with {Current.Name}, but did so with {_own.Name}");
            cluster.Situations.Reach(Situation.WipedLearnerRefilled);
        }

        if (IsWithoutOwn)
            KeepSubstitute();
        _own.HasTakenPart |= takesPart;
    }

    private void KeepSubstitute()
    {
        _own = Current;
        _substitute = null;
        _restoreChecks = null;
        Group.Checks.HasLostNoVote(machine.Member.Id);
    }

    private void DropSubstitute()
    {
        if (!Current.HasDurableTerm)
            _newUntil = world.Now;
        _restoreChecks?.Invoke();
        _restoreChecks = null;
        _substitute = null;
    }

    private void Mount(string what)
    {
        machine.Directory = Current.Name;
        world.Scheduler.Record(null, TraceKind.Fault, machine.Id, _created, $"{machine.Host} gets {what}");
    }

    /// <summary>What has happened with one directory.</summary>
    internal sealed class Volume(string name)
    {
        public string Name => name;

        /// <summary>Whether a node has had both data and a term in it, so that it may have voted.</summary>
        public bool HasTakenPart { get; set; }

        public bool HasDurableTerm { get; set; }

        /// <summary>Whether a node has had the chance to store in it which cluster it has asked.</summary>
        public bool KnowsCluster { get; set; }
    }
}
