namespace RaftKv.Classes;

/// <summary>What a method of a replicated class may ask. All servers and all replays get the same answers.</summary>
public static class Replicated
{
    /// <summary>
    /// The version whose rules apply to this call: the highest that all members have had. It is 0 until all have
    /// declared one. Outside a server it is <see cref="int.MaxValue"/>, so a plain object has the newest rules.
    /// </summary>
    public static int Version => CallContext.Current?.Version ?? int.MaxValue;
}
