namespace Labs.Rules;

/// <summary>The rules of figure 2 for terms and for restarts.</summary>
internal sealed class TermRules(Facts facts)
{
    public static void AfterStep(Step step)
    {
        if (step.After.Term < step.Before.Term)
            throw Rule.TermsGrow.Broken($"{step.Name} goes from term {step.Before.Term} to term {step.After.Term}.");
    }

    public static void AfterRequest(Step step, Request request, Reply? reply)
    {
        if (request.Term < step.Before.Term)
        {
            CheckRejection(step, request, reply);
            return;
        }

        // A server may disregard a candidate while it has a leader (§6), and a pre-vote changes no term.
        if (request is RequestVote && step.After.Term < request.Term)
            return;
        if (request.Term > step.Before.Term)
            CheckHigherTerm(step, request.Term);
        else if (request is not RequestVote && step.After.Role == Role.Candidate)
            throw Rule.FollowsLeader.Broken($"{step.Name} is still a candidate in term {request.Term}.");
    }

    public static void AfterReply(Step step, Request request, Reply reply)
    {
        // A server may drop the reply to a request that no longer matters, without a look at its term.
        var asker = request is RequestVote ? Role.Candidate : Role.Leader;
        var matters = request.Term == step.Before.Term && step.Before.Role == asker;
        if (matters && reply.Term > step.Before.Term && !ElectionRules.MayBePreVote(request))
            CheckHigherTerm(step, reply.Term);
    }

    public void AfterStart(Step step)
    {
        if (!facts.Disks.TryGetValue(step.Id, out var disk))
            return;
        var after = step.After;
        if (after.Term < disk.CurrentTerm)
            throw Rule.Restart.Broken($"{step.Name} saved term {disk.CurrentTerm}, but starts in term {after.Term}.");
        if (after.Term == disk.CurrentTerm && disk.VotedFor is { } vote && after.VotedFor != vote)
            throw Rule.Restart.Broken($"{step.Name} saved its vote for n{vote}, but starts without it.");
        if (after.Role == Role.Leader)
            throw Rule.Restart.Broken($"{step.Name} starts as a leader.");
        if (after.Log.LastIndex < disk.Log.LastIndex)
        {
            throw Rule.Restart.Broken($"{step.Name} saved a log through index {disk.Log.LastIndex}, but starts with "
                + $"one through index {after.Log.LastIndex}.");
        }
    }

    private static void CheckHigherTerm(Step step, int term)
    {
        var after = step.After;
        if (after.Term < term)
            throw Rule.HigherTerm.Broken($"{step.Name} learns of term {term}, but stays in term {after.Term}.");
        if (after.Term == term && after.Role != Role.Follower)
            throw Rule.HigherTerm.Broken($"{step.Name} takes term {term}, but its role is {after.Role}.");
    }

    private static void CheckRejection(Step step, Request request, Reply? reply)
    {
        if (ElectionRules.MayBePreVote(request))
            return;
        var isAccepted = reply is RequestVoteReply { VoteGranted: true } or AppendEntriesReply { Success: true };
        if (isAccepted || !step.After.Log.IsUnchangedCopyOf(step.Before.Log))
        {
            throw Rule.StaleTerm.Broken(
                $"{step.Name} is in term {step.Before.Term}, but obeys a request of term {request.Term}.");
        }

        if (reply is not null && reply.Term < step.Before.Term)
            throw Rule.StaleTerm.Broken($"{step.Name} is in term {step.Before.Term}, but replies with {reply.Term}.");
    }
}
