using Labs.Rules;
using RaftKv.Platform;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Labs.Simulation;

/// <summary>One life of a server: it calls the student's Raft and service, and shows each step to the judge.</summary>
internal sealed class Server : IServiceHost
{
    private const int ShownEntries = 16;

    private readonly ServerContext _context;
    private readonly SimNode _node;
    private readonly int _life;
    private readonly RaftHost _host;
    private readonly Queue<Delivery> _deliveries = [];
    private RaftServer? _raft;
    private KvService? _service;
    private int _lastCompaction;
    private Setback? _setback;

    public Server(SimNode node, NodePlatform platform, ServerContext context)
    {
        (_node, _life, _context) = (node, node.Generation, context);
        _host = new RaftHost(Id, platform, context.Facts, context.Supervisor, RunTimer);
    }

    /// <summary>Occurs with the receiver's id for each message of this life, even if the network loses it.</summary>
    public event Action<int, object>? Sent;

    public int Id => _node.Index + 1;

    /// <summary>The variables after the last step.</summary>
    public Variables Variables { get; private set; } = Variables.Initial;

    /// <summary>The index that Raft has given to the service in this life.</summary>
    public int Applied { get; private set; }

    private RaftServer Raft => _raft!;

    private Judge Judge => _context.Judge;

    public void Start() => Run("starts", null, null, () =>
    {
        _raft = _context.Solution.CreateRaft(_host);
        _service = _context.Settings.Lab >= 5 ? _context.Solution.CreateService(this) : null;
        Raft.Start();
        var step = TakeStep();
        Judge.AfterStart(step);
        Finish(step);
    });

    public void Receive(SimNode sender, object message)
    {
        if (message is Envelope { Reply: not null } answered && answered.Life != _life)
            return;
        var from = sender.Index + 1;
        Run("handles", message, sender.Name, () =>
        {
            switch (message)
            {
                case KvRequest request when from > _context.Facts.Servers:
                    _service!.OnRequest(request);
                    break;
                case Envelope { Reply: { } reply } envelope:
                    HandleReply(from, envelope.Request, reply);
                    break;
                case Envelope envelope:
                    HandleRequest(from, envelope);
                    break;
                default:
                    Raft.OnMessage(from, message);
                    Finish(TakeStep());
                    break;
            }
        });
    }

    /// <summary>Offers a command to the student's Raft, in the labs without a service.</summary>
    public int? Offer(string command)
    {
        int? index = null;
        Run("is offered", command, null, () => index = Submit(command));
        return index;
    }

    public int? Submit(object command)
    {
        ArgumentNullException.ThrowIfNull(command);
        _context.Supervisor.CountHostCall();
        var index = Raft.Submit(command);
        var step = TakeStep();
        Judge.AfterSubmit(step, command, index);
        Finish(step);
        return index;
    }

    public void Answer(KvRequest request, string value) => Tell(request, value ?? "");

    public void Refuse(KvRequest request) => Tell(request, null);

    public void Print(string text) => _host.Print(text);

    public NodeState Describe()
    {
        if (_raft is not { } raft)
            return new NodeState(nameof(Role.Follower));
        var log = raft.Log;
        var first = Math.Max(log.FirstIndex, log.LastIndex - ShownEntries + 1);
        var entries = log.From(first)
            .Select((entry, position) => new NodeLogEntry(first + position, entry.Term, Words.Command(entry.Command)));
        return new NodeState($"{raft.Role}", raft.CurrentTerm)
        {
            Details = Words.Of(raft),
            Commit = raft.CommitIndex,
            Log = [.. entries],
        };
    }

    private void Run(string action, object? subject, string? from, Action code) =>
        _context.Supervisor.Run(Id, action, subject, from, _setback, () =>
        {
            code();
            // The service runs after Raft has returned, so that neither is called while it is in a method.
            FeedService();
        });

    private void RunTimer(string name, Action elapsed) => Run("handles its timer", name, null, () =>
    {
        elapsed();
        Finish(TakeStep());
    });

    private void HandleRequest(int from, Envelope envelope)
    {
        Reply? reply = envelope.Request switch
        {
            RequestVote vote => Raft.OnRequestVote(vote),
            AppendEntries append => Raft.OnAppendEntries(append),
            var install => Raft.OnInstallSnapshot((InstallSnapshot)install),
        };
        var step = TakeStep();
        Judge.AfterRequest(step, envelope.Request, reply);
        Finish(step);
        if (reply is not null)
            Transmit(from, envelope with { Reply = reply });
    }

    private void HandleReply(int from, Request request, Reply reply)
    {
        if (request is RequestVote vote)
            Raft.OnRequestVoteReply(from, vote, (RequestVoteReply)reply);
        else if (request is AppendEntries append)
            Raft.OnAppendEntriesReply(from, append, (AppendEntriesReply)reply);
        else
            Raft.OnInstallSnapshotReply(from, (InstallSnapshot)request, (InstallSnapshotReply)reply);
        var step = TakeStep();
        Judge.AfterReply(step, from, request, reply);
        Finish(step);
    }

    private Step TakeStep()
    {
        var step = new Step(Id, Variables, Variables.Of(Raft));
        Variables = step.After;
        _context.Facts.Note(step);
        return step;
    }

    /// <summary>Judges a step, and lets its messages and commands go.</summary>
    private void Finish(Step step)
    {
        Judge.AfterStep(step, Raft.MatchIndex);
        while (_host.Outbox.TryDequeue(out var sent))
        {
            var message = sent.Message;
            if (message is Request request and (RequestVote or AppendEntries or InstallSnapshot))
            {
                Judge.BeforeSending(step, request);
                message = new Envelope(_life, request);
            }

            Transmit(sent.To, message);
        }

        while (_host.Deliveries.TryDequeue(out var delivery))
        {
            if (delivery.Snapshot is { } snapshot)
                Judge.BeforeRestoring(step, snapshot);
            else
                Judge.BeforeApplying(step, Applied, delivery.Index, delivery.Command);
            if (delivery.Index < Applied)
                _setback = new Setback(_context.Supervisor.Current!, Math.Max(Applied, _setback?.Reached ?? 0));
            else if (delivery.Index >= _setback?.Reached)
                _setback = null;
            Applied = delivery.Index;
            _deliveries.Enqueue(delivery);
        }
    }

    private void FeedService()
    {
        do
        {
            while (_deliveries.TryDequeue(out var delivery))
            {
                if (delivery.Snapshot is { } snapshot)
                    _service?.Restore(snapshot.Data);
                else
                    _service?.Apply(delivery.Index, delivery.Command);
            }

            CompactIfDue();
        }
        while (_deliveries.Count > 0);
    }

    private void CompactIfDue()
    {
        var every = _context.Settings.SnapshotEvery;
        var last = Math.Max(_lastCompaction, Variables.Log.Snapshot.LastIncludedIndex);
        if (every == 0 || Applied - last < every)
            return;
        _lastCompaction = Applied;
        var data = _service is null ? $"the state after entry {Applied}" : _service.TakeSnapshot();
        _context.Facts.Snapshots.Add((Applied, data));
        Raft.Compact(Applied, data);
        Finish(TakeStep());
    }

    private void Tell(KvRequest request, string? value)
    {
        ArgumentNullException.ThrowIfNull(request);
        _context.Supervisor.CountHostCall();
        var host = _context.Facts.Servers + request.ClientId;
        if (request.ClientId < 1 || host > _context.World.Nodes.Count)
            throw new ArgumentException($"There is no client {request.ClientId}.");
        Transmit(host, new Answer(request, value, Id, _context.World.Now, _context.Facts.Committed.Count));
    }

    private void Transmit(int to, object message)
    {
        _context.Supervisor.CountMessage();
        _node.Send(_context.World.Nodes[to - 1], message, message is Envelope { IsHeartbeat: true });
        Sent?.Invoke(to, message);
    }
}

/// <summary>What all servers of a run share. The world's nodes are the servers, and then the clients.</summary>
internal sealed record ServerContext(
    LabSettings Settings, Solution Solution, SimWorld World, Facts Facts, Judge Judge, Supervisor Supervisor);
