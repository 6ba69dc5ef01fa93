using RaftKv.Consensus;

namespace RaftKv.Sim.Parts;

/// <summary>
/// One core of three voters and the learner n4. It has five entries and follows n2. The drill plays its clock, in
/// ticks, and the other servers.
/// </summary>
internal sealed class LabCore
{
    public const long Heartbeat = 1200;
    public const long Timeout = 3 * Heartbeat;

    private readonly Rig _rig;

    public LabCore(Rig rig, RaftOptions options)
    {
        _rig = rig;
        var members = Enumerable.Range(1, 4)
            .Select(id => new Member(new NodeId(id), $"n{id}", id < 4 ? MemberRole.Voter : MemberRole.Learner));
        var term = new Term(1);
        LogEntry[] log =
        [
            new(new(1), Term.Zero, EntryKind.Configuration, ConfigurationCodec.Encode(new(members))),
            .. Enumerable.Range(2, 4).Select(index => new LogEntry(new(index), term, EntryKind.NoOp, default)),
        ];
        Raft = new Raft(options, new(new(term, default), default, log), random: count => count / 2, now: 0);
        Follow(term);
    }

    public static RaftOptions Options { get; } = new()
    {
        Id = new NodeId(1),
        HeartbeatInterval = new TimeSpan(Heartbeat),
        ElectionTimeout = new TimeSpan(Timeout),
    };

    public Raft Raft { get; }

    /// <summary>All effects since the start.</summary>
    public Effects Effects { get; } = new();

    public long Now { get; private set; }

    public bool DiskHangs { get; set; }

    /// <summary>Makes n1 the leader, and lets these followers accept its log.</summary>
    public static LabCore Leader(Rig rig, RaftOptions options, params int[] answering)
    {
        var core = new LabCore(rig, options);
        core.Receive(new(new(2), options.Id, core.Raft.Term, 1, default(TimeoutNow)));
        core.Receive(new(new(2), options.Id, core.Raft.Term, core.LastTo(2).Number, new VoteReply(true)));
        core.Acknowledge(answering);
        return core;
    }

    public Message LastTo(int server) => Effects.Messages.FindLast(sent => sent.Message.To.Value == server).Message;

    public void Follow(Term term, bool takesNoLease = false)
    {
        var heartbeat = new AppendEntries(Raft.LastIndex, Raft.Log.LastTerm, default, default);
        Receive(new(new(2), Raft.Id, term, 1, heartbeat with { TakesNoLease = takesNoLease }));
    }

    public void Acknowledge(params int[] followers)
    {
        foreach (var follower in followers)
        {
            var asked = Effects.Messages.Select(sent => sent.Message)
                .Last(sent => sent.To.Value == follower && sent.Kind == MessageKind.AppendEntries);
            var append = asked.AppendEntries;
            Reply(asked, new AppendReply(true, append.PrevIndex + append.Entries.Length, default, append.Round));
        }
    }

    public void Reply(Message asked, AppendReply reply) =>
        Receive(new(asked.To, asked.From, asked.Term, asked.Number, reply));

    public void Receive(Message message)
    {
        _rig.Note(message);
        Turn(Input.Received(message));
    }

    /// <summary>Lets time pass, while these followers answer each heartbeat.</summary>
    public void Pass(long ticks, params int[] answering)
    {
        var end = Now + ticks;
        do
        {
            Now = Math.Clamp(Raft.NextDeadline, Now, end);
            Turn(Input.TimePassed);
            _rig.Require(Raft.NextDeadline > Now, "a deadline stays due");
            Acknowledge(answering);
        }
        while (Now < end);
    }

    public void Turn(in Input input)
    {
        Raft.Step(Now, input, Effects);
        Raft.Step(Now, Input.BatchEnd, Effects);
        if (!DiskHangs && input.Kind != InputKind.Persisted && Effects.Writes is [.., var last])
            Turn(Input.Persisted(last.Token));
    }
}
