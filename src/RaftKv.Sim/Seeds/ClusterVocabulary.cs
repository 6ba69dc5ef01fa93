using System.Text.RegularExpressions;
using RaftKv.Consensus;
using RaftKv.Sim.Checks.Etcd;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Seeds;

/// <summary>Interprets the messages and log lines of RaftKv's servers and clients.</summary>
internal sealed partial class ClusterVocabulary : Vocabulary
{
    /// <summary><c>docs/reference/simulator.md</c> has the same text, and a test compares them.</summary>
    public override string TraceLegend => """
            1.2345678  n2        deliver     from n1, 63 bytes n1->n2 term 1 #4 votes
            |          |         |           details; of a message: sender, receiver, term, request number and content
            |          |         what happened; "node" is a line from a node's log
            |          where: a node (n), a client (c; audit reads everything at the end) or the world (-)
            simulated seconds since the start
        Events without a visible effect have no line.
        """;

    public override IReadOnlyList<MessageKindName> MessageKinds =>
        [new("append", "entries"), new("vote", "votes"), new("snapshot", "snapshots"), new("read", "reads")];

    public override string KindOf(string message)
    {
        return Has("heartbeat") ? "beat"
            : Has(" vote") || Has("stand for election") ? "vote"
            : Has("append entr") || Has("has entries") || Has("refuses: ") ? "append"
            : Has("snapshot") ? "snapshot"
            : Has("before I read") || Has("read after entry") || Has("what to read") ? "read"
            : "beat";

        bool Has(string words) => message.Contains(words, StringComparison.Ordinal);
    }

    public override bool IsHeartbeatIfRepeated(string message) =>
        message.Contains("has entries", StringComparison.Ordinal);

    public override string WithoutAddress(string message) => Address().Replace(message, "");

    public override string WithoutCounters(string text) => Counters().Replace(text, "");

    public override string? InDiagram(string message) => RoutineMessage().IsMatch(message)
        ? null
        : Term().Replace(Identity().Replace(WithoutCounters(message), ""), "$0:");

    public override string? InDiagram(string role, long term) =>
        role == nameof(Role.Leader) ? $"leads term {term}" : null;

    public override bool IsRoutine(in TraceLine line) => base.IsRoutine(line) || RoutineLine().IsMatch(line.Text);

    // The lane of a user is ten times the number of its client, plus its own number.
    public override string DescribeSilent(Incident incident) =>
        incident is { Concern: Concern.Workload, Lane: >= 10 and var user }
            ? $"c{user / 10} is connected, because it plans an operation for this time"
            : base.DescribeSilent(incident);

    public override string Explain(string property) =>
        PropertyText.Of(property) ?? EtcdProperties.Explain(property) ?? base.Explain(property);

    [GeneratedRegex(@"\bn\d+->n\d+ ")]
    private static partial Regex Address();

    [GeneratedRegex(@"#\d+ |, round \d+")]
    private static partial Regex Counters();

    /// <summary>The identity of a request, and the route where a violation quotes a trace line.</summary>
    [GeneratedRegex(@", client [0-9a-f]+ request \d+|from \w+, \d+ bytes \w+->\w+ |\bn\d+->n\d+ ")]
    private static partial Regex Identity();

    [GeneratedRegex(@"(?<=^|, )term \d+(?= )")]
    private static partial Regex Term();

    [GeneratedRegex("heartbeat|Hello|NotLeader|KeepAlive|Session")]
    private static partial Regex RoutineMessage();

    /// <summary>Heartbeats, greetings and sessions, and lines that repeat the state or the failure.</summary>
    [GeneratedRegex(
        "^flush blank|^from .*(heartbeat|Hello|KeepAlive|Session|NotLeader)|^Connected|onnection (to|from)|; leader "
        + "| stops: ")]
    private static partial Regex RoutineLine();
}
