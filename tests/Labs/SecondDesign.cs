using Labs.Simulation;

namespace Labs.Tests;

/// <summary>
/// A Raft in the style of etcd's. It counts ticks, sends entries in batches without waiting for the replies, and goes
/// back when one is refused. It consists of edits of the solution, so that every planted mistake fits it, too.
/// </summary>
internal static class SecondDesign
{
    private static readonly (string, string)[] _edits =
    [
        (": RaftServer(host)", ": RaftServer(new Tests.TickingHost(host))"),
        ("entries, CommitIndex));", """
            entries.Take(8).ToArray(), CommitIndex));
            NextIndex[peer] += Math.Min(entries.Length, 8);
            """),
        ("request.PrevLogIndex == NextIndex[from] - 1",
            "request.PrevLogIndex >= MatchIndex[from] && mismatch.TryIndex < NextIndex[from]"),
        ("private void NoteMatch(int peer, int index) {",
            "private void NoteMatch(int peer, int index) { var isNews = index > MatchIndex[peer];"),
        ("AdvanceCommitIndex(); }",
            "AdvanceCommitIndex(); if (isNews && NextIndex[peer] <= Log.LastIndex) Replicate(peer); }"),
    ];

    public static Solution Edit(params IEnumerable<(string Old, string New)> edits) =>
        Student.Edit([.. edits, .. _edits]);
}
