namespace RaftKv.Consensus;

/// <summary>The state of an election.</summary>
internal enum ElectionOutcome : byte
{
    /// <summary>More votes are needed.</summary>
    Open = 1,

    /// <summary>A quorum has granted its votes.</summary>
    Won,

    /// <summary>A quorum is no longer possible.</summary>
    Lost,
}

/// <summary>The votes of one election. Only the first answer of a voter counts.</summary>
internal sealed class Ballot
{
    private readonly List<(NodeId Voter, bool Granted)> _answers = [];
    private readonly Func<NodeId, long> _answerOf;

    public Ballot() => _answerOf = AnswerOf;

    public bool HasAnswered(NodeId voter) => AnswerOf(voter) != 0;

    public bool HasGranted(NodeId voter) => AnswerOf(voter) > 0;

    public void Clear() => _answers.Clear();

    public ElectionOutcome Record(Configuration configuration, NodeId voter, bool granted)
    {
        if (AnswerOf(voter) == 0)
            _answers.Add((voter, granted));
        return configuration.Reached(_answerOf) switch
        {
            > 0 => ElectionOutcome.Won,
            0 => ElectionOutcome.Open,
            _ => ElectionOutcome.Lost,
        };
    }

    /// <summary>1: granted, 0: no answer yet, -1: refused.</summary>
    private long AnswerOf(NodeId voter)
    {
        foreach (var answer in _answers)
        {
            if (answer.Voter == voter)
                return answer.Granted ? 1 : -1;
        }

        return 0;
    }
}
