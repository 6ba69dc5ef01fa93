using RaftKv.Consensus;

namespace RaftKv.CoreRigs;

/// <summary>Several servers whose messages arrive at once and in order, unless the test drops them.</summary>
internal sealed class TestCluster
{
    private readonly TestServer[] _servers;

    public TestCluster(params TestServer[] servers) => _servers = servers;

    public static TestCluster Of(int size) =>
        new([.. Enumerable.Range(1, size).Select(id => new TestServer(id, size))]);

    /// <summary>Creates servers with different election time-outs. A lower id has a shorter one.</summary>
    public static TestCluster Of(int size, Func<RaftOptions, RaftOptions> configure) =>
        new([.. Enumerable.Range(1, size).Select(id => new TestServer(id, size, null, _ => id << 11, configure))]);

    /// <summary>Creates a cluster led by server 1, and blank servers to add.</summary>
    public static TestCluster Founded(int size, int spare = 0)
    {
        var founding = new LogEntry(
            new(1), Term.Zero, EntryKind.Configuration, ConfigurationCodec.Encode(TestServer.Voters(size)));
        var founder = RecoveredState.Fresh with { Entries = [founding] };
        var cluster = new TestCluster(
        [
            .. Enumerable.Range(1, size).Select(id => new TestServer(id, 0, founder)),
            .. Enumerable.Range(size + 1, spare).Select(id => new TestServer(id, 0)),
        ]);
        cluster.Elect(1);
        cluster.Heartbeat(1);
        return cluster;
    }

    /// <summary>Decides which messages are lost.</summary>
    public Func<Message, bool> Lose { get; set; } = _ => false;

    /// <summary>The size of a snapshot and of its pieces, in bytes.</summary>
    public (int Total, int Piece) SnapshotBytes { get; set; } = (10, 4);

    public int Delivered { get; private set; }

    public TestServer this[int id] => _servers[id - 1];

    /// <summary>Cuts these servers off.</summary>
    public void Isolate(params int[] ids) =>
        Lose = message => ids.Contains(message.From.Value) || ids.Contains(message.To.Value);

    public void Heal() => Lose = _ => false;

    public void Elect(int id)
    {
        this[id].Elapse();
        Run();
    }

    /// <summary>Replaces a server, for example after a restart.</summary>
    public void Replace(int id, TestServer server)
    {
        server.Now = this[id].Now;
        _servers[id - 1] = server;
    }

    public void Propose(int id, params string[] commands)
    {
        this[id].Propose(commands);
        Run();
    }

    /// <summary>Asks a server for a change of membership. New members have the address "n" with their id.</summary>
    public ProposalResult Propose(int id, params (MemberChangeKind Kind, int Id)[] changes)
    {
        this[id].Proposals.Clear();
        this[id].Step(Input.ChangeMembership(
            1, [.. changes.Select(change => new MemberChange(change.Kind, new(change.Id), $"n{change.Id}"))]));
        Run();
        return this[id].Proposals.Single();
    }

    /// <returns>The reason why it was refused, or null.</returns>
    public string? Change(int id, params (MemberChangeKind Kind, int Id)[] changes) =>
        Propose(id, changes).Reason;

    /// <summary>Delivers messages until none is left.</summary>
    public void Run()
    {
        for (var quiet = false; !quiet;)
        {
            quiet = true;
            foreach (var server in _servers)
            {
                quiet &= !ServeSnapshots(server);
                foreach (var message in server.Take())
                {
                    quiet = false;
                    if (Lose(message) || message.To.Value > _servers.Length)
                        continue;
                    Delivered++;
                    this[message.To.Value].Receive(message);
                }
            }
        }
    }

    /// <summary>Lets time pass for all servers, and delivers the resulting messages at once.</summary>
    public void Pass(TimeSpan time)
    {
        var end = _servers.Max(server => server.Now) + time.Ticks;
        while (_servers.MinBy(server => server.Raft.NextDeadline) is { } next && next.Raft.NextDeadline <= end)
        {
            foreach (var server in _servers)
                server.Now = Math.Max(server.Now, next.Raft.NextDeadline);
            next.Step(Input.TimePassed);
            Run();
        }

        foreach (var server in _servers)
            server.Now = end;
    }

    /// <summary>Runs the leader's next heartbeat, and delivers the resulting messages.</summary>
    public void Heartbeat(int leader)
    {
        this[leader].Elapse();
        Run();
    }

    private bool ServeSnapshots(TestServer server)
    {
        var busy = server.SnapshotReads.Count + server.SnapshotChunks.Count > 0;
        var (total, piece) = SnapshotBytes;
        foreach (var read in server.SnapshotReads.ToArray())
        {
            var data = new byte[Math.Min(piece, total - read.Offset)];
            server.SnapshotReads.Remove(read);
            server.Step(Input.SnapshotRead(read, new(server.Raft.Snapshot, read.Offset, total, data)));
        }

        foreach (var message in server.SnapshotChunks.ToArray())
        {
            var chunk = message.InstallSnapshot;
            var next = chunk.Offset + chunk.Data.Length;
            server.SnapshotChunks.Remove(message);
            server.Step(Input.SnapshotStored(message, next, next == total));
        }

        return busy;
    }
}
