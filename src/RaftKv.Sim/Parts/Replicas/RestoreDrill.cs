using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Hands one replica's snapshot to another. The receiver must show and apply nothing until its restore has ended. If
/// the disk fails in any snapshot work, the replica must stop.
/// </summary>
internal sealed class RestoreDrill(Rig rig)
{
    private static readonly NodeId _leader = new(2);
    private static readonly Term _term = new(2);
    private static readonly ulong _life = LifeStamp.LifeFrom(4);

    private readonly LabReplica _source = new(rig);
    private readonly LabReplica _receiver = new(rig);

    public async Task RunAsync()
    {
        var piece = await TakeSnapshotAsync();
        var message = new Message(_leader, LabReplica.Self, _term, 1, piece);
        await RestoreAsync(message);

        var failing = new LabReplica(rig);
        await failing.StartAsync(members: 3);
        await RequireStopAsync(failing, () => failing.ReceiveAsync(message));
        await RequireStopAsync(_source, () => ReadAsync(_source, piece.Snapshot));
        await RequireStopAsync(_receiver, () => ReadAsync(_receiver, new(_receiver.Replica.Applied, _term)));
    }

    private static Task<InstallSnapshot?> ReadAsync(LabReplica lab, SnapshotId snapshot) =>
        ((IReplica)lab.Replica).ReadSnapshotAsync(new SnapshotRequest(snapshot, 0));

    private async Task<InstallSnapshot> TakeSnapshotAsync()
    {
        await _source.StartAsync(members: 3);
        await _source.FollowAsync(_leader, _term, [1], [2]);
        await _source.FollowAsync(_leader, _term);
        var snapshot = new SnapshotId(_source.Replica.Applied, _term);
        rig.Equal("a snapshot that is not saved yet", await ReadAsync(_source, snapshot), null);
        await rig.SleepAsync(Rig.Moment);
        return (await ReadAsync(_source, snapshot))!.Value with { Configuration = _source.Raft.Configuration };
    }

    private async Task RestoreAsync(Message message)
    {
        var life = await ProposeOtherLifeAsync();
        var replica = _receiver.Replica;
        var restoring = new TaskCompletionSource();
        replica.Snapshots.Delay = () => restoring.Task;
        var isBound = rig.OneIn(2);
        life.Judge(GroupId.First, message, isBound ? LifeStamp.Bound(_life) : LifeStamp.Proposed(_life));
        life.AdoptLifeOfSnapshot();
        rig.Equal("the life of a node that still has its own proposal", life.Id, 0UL);

        await _receiver.ReceiveAsync(message);
        await _receiver.FollowAsync(_leader, _term, [3]);
        await _receiver.FollowAsync(_leader, _term);
        var read = replica.ReadStaleAsync();
        rig.Require(!read.IsCompleted, "a read sees a state that is being replaced");
        rig.Equal("a backup during a restore", await ReadAsync(_receiver, message.InstallSnapshot.Snapshot), null);
        rig.Require(replica.Applied < message.InstallSnapshot.Snapshot.Index, "a restore applies later entries");

        restoring.SetResult();
        await rig.SleepAsync(Rig.Moment);
        rig.Require(read.IsCompleted, "a read still waits after a restore");
        rig.Equal("the last applied entry", replica.Applied, _receiver.Raft.LastIndex);
        rig.Equal("the life after a restore", life.Id, isBound ? _life : 0);
    }

    private async Task<ClusterLife> ProposeOtherLifeAsync()
    {
        await _receiver.StartAsync(members: 3);
        var first = _receiver.Raft.LastIndex;
        LogEntry[] proposal = [new(first.Next, new Term(1), EntryKind.NoOp, LifeProposals.Encode(~_life))];
        var append = new AppendEntries(first, Term.Zero, default, proposal);
        await _receiver.ReceiveAsync(new Message(_leader, LabReplica.Self, new Term(1), 1, append));
        var life = _receiver.NewLife(new LabDisk(rig).Disk);
        _receiver.Replica.Applier.Life = life;
        return life;
    }

    private async Task RequireStopAsync(LabReplica lab, Func<Task> work)
    {
        var faults = 0;
        lab.Replica.Failed += _ => faults++;
        lab.Opening = Task.FromException(new IOException("no file opens"));
        lab.Disk.Volume.Faults.NextReadFails = true;
        await work();
        await rig.SleepAsync(Rig.Moment);
        rig.Equal("the faults of a replica whose snapshot fails", faults, 1);
        rig.Equal("its open files", lab.Disk.Disk.OpenFiles, 0);
    }
}
