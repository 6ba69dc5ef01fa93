namespace RaftKv.Consensus;

/// <summary>Whether a member can work, judged by effects. The protocol and a gauge have these numbers.</summary>
/// <remarks>It only advises. No vote, commit or lease depends on it.</remarks>
internal enum MemberCondition
{
    /// <summary>It keeps up with its leader.</summary>
    Current = 0,

    /// <summary>Its state is outdated, but it stores what it is sent. So it still helps to commit.</summary>
    Behind = 1,

    /// <summary>It stores nothing either. For a majority, it is as good as down.</summary>
    Stuck = 2,
}
