using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Sim.Play;

/// <summary>Makes the film of a run. It only looks, so the run has the trace hash that <c>replay</c> gives.</summary>
internal sealed class FilmRecorder
{
    /// <summary>The page holds the whole film. Nine idle servers send this many in ten minutes.</summary>
    private const int MostMessages = 100_000;

    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Schedule _schedule;
    private readonly Film _film = new();
    private readonly Narrator _narrator;
    private readonly List<ServerCamera> _cameras = [];
    private readonly HashSet<(NodeId Leader, Term Term, long Number)> _appends = [];
    private List<Link> _cutLinks = [];
    private int _packets;

    private FilmRecorder(SimWorld world, SimCluster cluster, Schedule schedule)
    {
        _world = world;
        _cluster = cluster;
        _schedule = schedule;
        _narrator = new Narrator(world, _film);
        world.Scheduler.Watch += Observe;
        world.Network.Ended = AddFlight;
        world.Network.Rules.Add(new MessageNarrator(cluster, _narrator).Listen);
    }

    /// <summary>Runs a schedule of a cluster.</summary>
    /// <exception cref="InvalidDataException">Its settings describe no cluster, or it is too large.</exception>
    public static Film Record(Schedule schedule)
    {
        if (schedule.Configuration.Embedded is not null)
            throw new InvalidDataException("Its nodes run inside other programs.");
        FilmRecorder? recorder = null;
        var watched = new ClusterScenario(
            watch: (world, cluster) => recorder = new FilmRecorder(world, cluster, schedule));
        var result = (schedule with { Scenario = watched }).Run(TextWriter.Null);
        if (recorder?._packets > MostMessages)
            throw new InvalidDataException($"A run has at most {MostMessages:N0} messages.");
        return recorder?.Finish(result) ?? throw new InvalidDataException(result.Violation);
    }

    private void Observe()
    {
        if (_packets > MostMessages)
            _world.Scheduler.Fail(null, new OperationCanceledException("The film is full."));
        foreach (var machine in _cluster.Machines.Skip(_cameras.Count))
            _cameras.Add(new ServerCamera(_world, machine, _film, _narrator));
        foreach (var camera in _cameras)
            camera.Observe();

        var cut = _world.Network.Links.Where(link => !link.IsUp);
        if (cut.SequenceEqual(_cutLinks))
            return;
        _cutLinks = [.. cut];
        _film.Links.Add(new CutLinks(_world.Now, [.. cut.Select(link => $"{NameOf(link.From)} {NameOf(link.To)}")]));
    }

    private void AddFlight(Packet packet) => AddFlight(packet, isLost: !packet.IsDelivered);

    private void AddFlight(Packet packet, bool isLost)
    {
        if (packet.Kind != PacketKind.Data)
            return;
        _packets++;
        var from = NameOf(packet.Target.RemoteHost);
        var to = NameOf(packet.Target.Host);
        var sent = new TimeSpan(packet.SentTicks);
        var due = packet.DueTicks is { } ticks ? new TimeSpan(ticks) : sent + _schedule.Settings.Faults.Latency;
        var bytes = packet.Bytes;
        var reader = new FrameReader(Frame.DefaultMaxBodyBytes);
        while (reader.TryRead(ref bytes, out var frame))
        {
            if (TextOf(frame) is { } text)
                _film.Messages.Add(new(sent, due, from, to, text, isLost) { IsLostAtOnce = packet.DueTicks is null });
        }
    }

    /// <returns>Null for what the page does not show: handshakes, and other groups than the first.</returns>
    private MessageText? TextOf(in Frame frame)
    {
        if (frame.Kind != FrameKind.PeerMessage)
            return MessageText.OfClient(frame);
        if (frame.Route.Group != GroupId.First || !MessageCodec.TryRead(frame.Body, out var message, out _))
            return null;
        if (message is { Kind: MessageKind.AppendEntries, AppendEntries.Entries.IsEmpty: false })
            _appends.Add((message.From, message.Term, message.Number));
        var answersHeartbeat = message is { Kind: MessageKind.AppendReply, AppendReply.Accepted: true }
            && !_appends.Contains((message.To, message.Term, message.Number));
        var text = MessageText.Of(message);
        return answersHeartbeat ? text with { Kind = MessageText.Heartbeat, Label = "" } : text;
    }

    private Film Finish(SeedResult result)
    {
        // No event follows a failure, so nobody has seen the state that caused it.
        _cameras.Find(camera => camera.Name == _world.Failure?.Node)?.Observe();
        foreach (var (_, packet) in _world.Scheduler.PendingPackets)
            AddFlight(packet, isLost: packet.IsDropped);
        _film.Messages.Sort((one, other) => one.At.CompareTo(other.At));

        var lines = result.Trace.TakeWhile(line => line.Kind != TraceKind.Failure).ToList();
        foreach (var start in lines.Where(line => line.Kind == TraceKind.Start && !result.Servers.Contains(line.Node)))
            _film.Clients.TryAdd(start.Node!, [new ClientFrame(new TimeSpan(start.TimeTicks))]);
        var ofTrace = new TraceNarrator(_film);
        lines.ForEach(ofTrace.Observe);
        // A fault or a call comes before its effects at the same time.
        var sentences = ofTrace.Sentences.Concat(_narrator.Sentences);
        _film.Sentences.AddRange(sentences.Distinct().OrderBy(sentence => sentence.At));
        _film.Result = result;
        return _film;
    }

    private string NameOf(int host) => _world.Nodes[host].Name;
}
