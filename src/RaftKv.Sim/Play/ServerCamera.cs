using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Server;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>Adds a frame to a film whenever one server looks different. It does not change the run.</summary>
internal sealed class ServerCamera
{
    private const int ShownEntries = 24;
    private const int ShownKeys = 8;

    private readonly SimWorld _world;
    private readonly Machine _machine;
    private readonly Film _film;
    private readonly Narrator _narrator;
    private readonly List<ServerFrame> _frames;
    private readonly List<ElectionTimer> _timers = [];
    private Appearance _seen;
    private HardState _durable;
    private long _deadline;

    public ServerCamera(SimWorld world, Machine machine, Film film, Narrator narrator)
    {
        _world = world;
        _machine = machine;
        _film = film;
        _narrator = narrator;
        _frames = [new ServerFrame(world.Now, ServerCondition.Starting)];
        film.Servers.Add(machine.Address, _frames);
        film.Timers.Add(machine.Address, _timers);
    }

    public string Name => _machine.Address;

    private ServerCondition Condition =>
        !_world.Network.IsHostUp(_machine.Host.Index) ? ServerCondition.WithoutPower
        : !_machine.Host.IsRunning ? ServerCondition.Crashed
        : _machine.Host.IsPaused ? ServerCondition.Paused
        : _machine.Server is null ? ServerCondition.Starting
        : ServerCondition.Running;

    public void Observe()
    {
        if (_machine.Server is not { } server)
        {
            ObserveWithoutProcess();
            return;
        }

        var raft = server.Replica.Raft;
        _durable = raft.DurableHardState;
        ObserveTimer(raft);
        ObserveState(server);
        _narrator.Observe(raft);
    }

    private void ObserveState(KvServer server)
    {
        var raft = server.Replica.Raft;
        var appearance = new Appearance(
            Condition, raft.Role, raft.Term, raft.VotedFor, raft.Leader, raft.LastIndex, raft.Log.LastTerm,
            raft.DurableIndex, raft.CommitIndex, raft.AppliedIndex, raft.Snapshot.Index, VotesOf(raft),
            server.StateMachine.EntriesHash);
        var before = _frames[^1];
        if (appearance == _seen && FollowersOf(raft).SequenceEqual(before.Followers))
            return;
        var hasSameKeys = appearance.KeysHash == _seen.KeysHash || server.Replica.IsStopped;
        _frames.Add(FrameOf(raft) with { Keys = hasSameKeys ? before.Keys : KeysOf(server) });
        _seen = appearance;
        _narrator.Changed(raft, before, _frames[^1]);
    }

    private static string? NameOf(NodeId server) => server == NodeId.None ? null : $"{server}";

    private static int VotesOf(Raft raft) => raft.Role == Role.Candidate
        ? raft.Configuration.Members.Count(member => member.Id == raft.Id || raft.HasVoteOf(member.Id))
        : 0;

    private static IEnumerable<FollowerView> FollowersOf(Raft raft) => raft.Role == Role.Leader
        ? raft.Followers.Select(each => new FollowerView($"{each.Id}", each.Next.Value, each.Match.Value))
        : [];

    /// <summary>Shows what is certain to be on the disk.</summary>
    private void ObserveWithoutProcess()
    {
        var before = _frames[^1];
        if (before.Condition == Condition)
            return;
        _seen = default;
        _frames.Add(before with
        {
            At = _world.Now,
            Condition = Condition,
            Role = "",
            Term = _durable.Term.Value,
            VotedFor = NameOf(_durable.VotedFor),
            Leader = null,
            Votes = 0,
            Followers = [],
            Terms = [.. before.Terms.Take((int)(before.Durable - before.First + 1))],
            Commit = before.Snapshot,
            Applied = before.Snapshot,
            Keys = [],
        });
    }

    private void ObserveTimer(Raft raft)
    {
        if (raft.ElectionDeadline == _deadline)
            return;
        _deadline = raft.ElectionDeadline;
        var clock = _machine.Host.Time;
        var ends = clock.TrueTicks(clock.ElapsedTicks + _deadline - clock.GetTimestamp());
        _timers.Add(new ElectionTimer(_world.Now, new TimeSpan(ends)));
    }

    private ServerFrame FrameOf(Raft raft)
    {
        var first = Math.Max(raft.FirstIndex.Value, raft.LastIndex.Value - ShownEntries + 1);
        var terms = new List<long>();
        for (var index = new LogIndex(first); index <= raft.LastIndex; index = index.Next)
        {
            var entry = raft.Log[index];
            var id = EntryText.IdOf(index.Value, entry.Term.Value);
            terms.Add(entry.Term.Value);
            if (!_film.Entries.ContainsKey(id))
                _film.Entries.Add(id, EntryText.Of(entry));
        }

        return new ServerFrame(_world.Now, Condition)
        {
            Role = $"{raft.Role}",
            Membership = $"{raft.Configuration.Find(raft.Id)?.Role}",
            Term = raft.Term.Value,
            VotedFor = NameOf(raft.VotedFor),
            Leader = NameOf(raft.Leader),
            Votes = VotesOf(raft),
            Followers = [.. FollowersOf(raft)],
            First = first,
            Terms = terms,
            Durable = raft.DurableIndex.Value,
            Commit = raft.CommitIndex.Value,
            Applied = raft.AppliedIndex.Value,
            Snapshot = raft.Snapshot.Index.Value,
        };
    }

    private List<string> KeysOf(KvServer server)
    {
        // A read of the disk counts as work of the server, so it would change the run.
        var mayBeOnDisk = _machine.Node?.Options.KeyValue.ValueMemory is not null;
        var entries = server.StateMachine.State.Store.Inspect().Where(entry => !entry.Key.IsInternal);
        return [.. entries.Take(ShownKeys + 1).Select(TextOf)];

        string TextOf(KvEntry entry, int position) => position < ShownKeys
            ? EntryText.Assignment(entry.Key, mayBeOnDisk ? "..."u8.ToArray() : entry.LiveItem.Value)
            : "…";
    }

    /// <summary>The numbers that change whenever a frame does. They are cheaper to compare than a frame.</summary>
    private readonly record struct Appearance(
        ServerCondition Condition, Role Role, Term Term, NodeId VotedFor, NodeId Leader, LogIndex Last, Term LastTerm,
        LogIndex Durable, LogIndex Commit, LogIndex Applied, LogIndex Snapshot, int Votes, ulong KeysHash);
}
