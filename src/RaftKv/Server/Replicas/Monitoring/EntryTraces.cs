using System.Diagnostics;
using RaftKv.Consensus;
using RaftKv.Diagnostics;

namespace RaftKv.Server;

/// <summary>
/// Shows in a trace how long each member takes to write an entry to its disk, as the leader learns it, and how long the
/// leader takes to apply the entry.
/// </summary>
internal sealed class EntryTraces
{
    /// <summary>A member that is down never writes, so its spans must not pile up.</summary>
    private const int MostSpans = 1000;

    private readonly Dictionary<long, Activity> _proposed = [];
    private readonly SortedDictionary<NodeId, Queue<(LogIndex Index, Activity Span)>> _writing = [];
    private readonly Queue<(LogIndex Index, Activity Request)> _uncommitted = [];
    private readonly Queue<(LogIndex Index, Activity Span)> _applying = [];
    private LogIndex _configurationIndex;

    /// <summary>Notes that the request with this proposal is traced.</summary>
    public void Propose(long number, Activity request) => _proposed.Add(number, request);

    /// <summary>Begins the spans of a traced command that the core has appended.</summary>
    public void Decide(in ProposalResult decision, Raft raft)
    {
        if (_proposed.Count == 0 || !_proposed.Remove(decision.ProposalNumber, out var request)
            || decision.Status != ProposalStatus.Appended)
            return;
        _uncommitted.Enqueue((decision.Index, request));
        foreach (var member in raft.Configuration.Members)
        {
            if (!_writing.TryGetValue(member.Id, out var entries))
                _writing.Add(member.Id, entries = []);
            if (entries.Count < MostSpans && Tracing.StartStep("write to log", request) is { } span)
                entries.Enqueue((decision.Index, span.SetTag("raftkv.node", $"{member.Id}")));
        }
    }

    /// <summary>
    /// Ends the spans of members that have written their entries. Call this before committed entries are applied.
    /// </summary>
    public void Observe(Raft raft)
    {
        if (_writing.Count == 0 && _uncommitted.Count == 0)
            return;
        if (raft.Role != Role.Leader)
        {
            // Nobody here will learn what becomes of the entries.
            _writing.Clear();
            _uncommitted.Clear();
            return;
        }

        End(_writing.GetValueOrDefault(raft.Id), raft.DurableIndex);
        foreach (var follower in raft.Followers)
            End(_writing.GetValueOrDefault(follower.Id), follower.Match);
        if (_configurationIndex != raft.ConfigurationIndex)
            ForgetRemovedMembers(raft);
        while (_uncommitted.TryPeek(out var next) && next.Index <= raft.CommitIndex)
        {
            _uncommitted.Dequeue();
            if (Tracing.StartStep("apply", next.Request) is { } span)
                _applying.Enqueue((next.Index, span));
        }
    }

    /// <summary>Ends the span of an entry that was applied.</summary>
    public void Applied(LogIndex index) => End(_applying, index);

    private static void End(Queue<(LogIndex Index, Activity Span)>? entries, LogIndex last)
    {
        while (entries is not null && entries.TryPeek(out var next) && next.Index <= last)
            entries.Dequeue().Span.Stop();
    }

    /// <summary>Drops the spans of members that were removed, because those never report their entries.</summary>
    private void ForgetRemovedMembers(Raft raft)
    {
        _configurationIndex = raft.ConfigurationIndex;
        foreach (var removed in _writing.Keys.Where(id => raft.Configuration.Find(id) is null).ToArray())
            _writing.Remove(removed);
    }
}
