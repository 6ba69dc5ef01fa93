namespace RaftKv.Sim.Commands;

/// <summary>Chooses how much the summary of a sweep says about its rare situations.</summary>
internal enum SituationDetail
{
    None,

    /// <summary>How many of them the sweep has reached, if it has passed.</summary>
    Number,

    /// <summary>Each situation with the number of seeds that have reached it, the rarest first.</summary>
    List,
}
