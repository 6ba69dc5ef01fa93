using Labs.Rules;
using RaftKv.Diagnostics;
using Xunit;

namespace Labs.Tests;

/// <summary>Rules that no planted mistake reaches, because an earlier rule notices its cause.</summary>
public sealed class BackstopTests
{
    private static readonly Variables _candidate = Variables.Initial with { Role = Role.Candidate, Term = 2 };

    // In a cluster of one, a server needs no other vote.
    private readonly Facts _facts = new(servers: 1, needsDisks: false);

    [Fact]
    public void A_second_leader_of_a_term_breaks_Election_Safety()
    {
        _facts.Leaders[2] = (2, new RaftLog());

        Assert.Equal(Rule.ElectionSafety.Text, BrokenBy(_candidate with { Role = Role.Leader, VotedFor = 1 }));
    }

    [Fact]
    public void A_term_must_not_decrease() => Assert.Equal(Rule.TermsGrow.Text, BrokenBy(_candidate with { Term = 1 }));

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, true)]
    [InlineData(4, false)]
    public void A_follower_in_term_3_must_keep_what_is_committed_up_to_that_term(int committedInTerm, bool mustKeep)
    {
        var before = Variables.Initial with { Term = 3, Log = new RaftLog() };
        before.Log.Append(new Entry(2, "x"));
        _facts.Committed.Add((before.Log[1], committedInTerm));
        var step = new Step(1, before, before with { Log = new RaftLog() });

        var violation = Record.Exception(() => new LogRules(_facts).AfterStep(step)) as InvariantViolationException;

        Assert.Equal(mustKeep ? Rule.OnlyConflicts.Text : null, violation?.Invariant);
    }

    private string BrokenBy(Variables after)
    {
        var step = new Step(1, _candidate, after);
        _facts.Note(step);
        var judge = new Judge(_facts, () => TimeSpan.Zero);
        return Assert.Throws<InvariantViolationException>(() => judge.AfterStep(step, [])).Invariant;
    }
}
