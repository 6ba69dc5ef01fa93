namespace RaftKv.Sim.Procedures;

/// <summary>The troubles that were prepared for the present procedure. It ends those that it must.</summary>
internal sealed class Troubles
{
    /// <summary>Ends what <see cref="UnrestProcedures"/> has begun; null if that is over.</summary>
    public Action? Unrest { get; set; }

    /// <summary>Lets the <see cref="LastingLearner"/> run and catch up; null if it does.</summary>
    public Action? OfLearner { get; set; }

    /// <summary>The instant at which a procedure begins, and takes the disturbed cluster for a settled one.</summary>
    public TimeSpan? UnnoticedAt { get; set; }

    public void EndUnrest()
    {
        Unrest?.Invoke();
        Unrest = null;
        UnnoticedAt = null;
    }

    public void HelpLearner()
    {
        OfLearner?.Invoke();
        OfLearner = null;
    }
}
