using RaftKv.Sim.Cluster;
using RaftKv.Sim.Seeds;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Play;

/// <summary>Makes the film of a run. It only looks, so the run has the trace hash that <c>replay</c> gives.</summary>
internal sealed class FilmRecorder
{
    private readonly SimWorld _world;
    private readonly SimCluster _cluster;
    private readonly Schedule _schedule;
    private readonly Film _film = new();
    private readonly Narrator _narrator;
    private readonly List<ServerCamera> _cameras = [];
    private readonly HashSet<(string From, string To, string Text)> _acknowledgements = [];
    private List<Link> _cutLinks = [];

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
    /// <exception cref="InvalidDataException">Its settings describe no cluster.</exception>
    public static Film Record(Schedule schedule)
    {
        FilmRecorder? recorder = null;
        var watched = new ClusterScenario(
            watch: (world, cluster) => recorder = new FilmRecorder(world, cluster, schedule));
        var result = (schedule with { Scenario = watched }).Run(TextWriter.Null);
        return recorder?.Finish(result) ?? throw new InvalidDataException(result.Violation);
    }

    private void Observe()
    {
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
        var vocabulary = _schedule.Scenario.Vocabulary;
        var from = NameOf(packet.Target.RemoteHost);
        var to = NameOf(packet.Target.Host);
        var text = vocabulary.WithoutCounters(vocabulary.WithoutAddress(_world.Network.Describe(packet.Bytes)));
        var isBetweenServers = _film.Servers.ContainsKey(from) && _film.Servers.ContainsKey(to);
        var isHeartbeat = vocabulary.IsHeartbeatIfRepeated(text) && !_acknowledgements.Add((from, to, text));
        var kind = !isBetweenServers ? "client" : isHeartbeat ? "beat" : vocabulary.KindOf(text);
        var sent = new TimeSpan(packet.SentTicks);
        var due = packet.DueTicks is { } ticks ? new TimeSpan(ticks) : sent + _schedule.Settings.Faults.Latency;
        _film.Messages.Add(new Flight(sent, due, from, to, kind, text, isLost));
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
            _film.Clients.TryAdd(start.Node!, new TimeSpan(start.TimeTicks));
        // A fault or a call comes before its effects at the same time.
        var sentences = lines.Select(new TraceNarrator().SentenceOf).OfType<Sentence>().Concat(_narrator.Sentences);
        _film.Sentences.AddRange(sentences.OrderBy(sentence => sentence.At));
        _film.Result = result;
        return _film;
    }

    private string NameOf(int host) => _world.Nodes[host].Name;
}
