using RaftKv.Sim.Programs;

namespace RaftKv.Sim;

/// <summary>
/// A fault that strikes when a certain request or its answer passes, for <see cref="ProgramTest.Once"/>. An SQL
/// statement is a request to its database. The fault depends on no timing, so it makes a lasting regression test.
/// </summary>
public sealed class ScriptedFault
{
    private ScriptedFault(FaultScript script) => Script = script;

    internal FaultScript Script { get; }

    /// <summary>Breaks the connection, so that the request never arrives.</summary>
    /// <param name="to">The service, host or outside API that gets the request.</param>
    /// <param name="containing">Whole words of the request as a trace shows it, such as "POST /charges".</param>
    public static ScriptedFault LoseRequest(string to, string containing) =>
        Of(ScriptEffect.Lose, hitsAnswer: false, to, containing);

    /// <summary>Breaks the connection after the request has taken effect, so that its answer never arrives.</summary>
    /// <inheritdoc cref="LoseRequest"/>
    public static ScriptedFault LoseAnswer(string to, string containing) =>
        Of(ScriptEffect.Lose, hitsAnswer: true, to, containing);

    /// <summary>Holds the request back, and everything behind it on its connection.</summary>
    /// <param name="time">The delay; an hour at most.</param>
    /// <param name="to">The service, host or outside API that gets the request.</param>
    /// <param name="containing">Whole words of the request as a trace shows it, such as "COMMIT".</param>
    public static ScriptedFault DelayRequest(TimeSpan time, string to, string containing) =>
        Of(ScriptEffect.Delay, hitsAnswer: false, to, containing, delay: time);

    /// <summary>Holds the answer to a request back, and everything behind it on its connection.</summary>
    /// <inheritdoc cref="DelayRequest"/>
    public static ScriptedFault DelayAnswer(TimeSpan time, string to, string containing) =>
        Of(ScriptEffect.Delay, hitsAnswer: true, to, containing, delay: time);

    /// <summary>Kills a process just before the request arrives, and starts it again a second later.</summary>
    /// <param name="victim">A host, or a service. Of its copies, the one that sends or gets the request dies.</param>
    /// <param name="to">The service, host or outside API that gets the request.</param>
    /// <param name="containing">Whole words of the request as a trace shows it, such as "COMMIT".</param>
    public static ScriptedFault CrashAtRequest(string victim, string to, string containing) =>
        Of(ScriptEffect.Crash, hitsAnswer: false, to, containing, victim: victim);

    /// <summary>Kills a process just before the answer arrives, and starts it again a second later.</summary>
    /// <inheritdoc cref="CrashAtRequest"/>
    public static ScriptedFault CrashAtAnswer(string victim, string to, string containing) =>
        Of(ScriptEffect.Crash, hitsAnswer: true, to, containing, victim: victim);

    /// <summary>Counts only the requests of one service or host, which may be "client".</summary>
    public ScriptedFault From(string sender)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(sender);
        return new(Script with { From = sender });
    }

    /// <summary>
    /// Counts a request only if one with some other words has come before it on its connection. That selects the COMMIT
    /// of a certain transaction.
    /// </summary>
    public ScriptedFault After(string containing)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(containing);
        return new(Script with { After = containing });
    }

    /// <summary>Lets so many fitting requests pass first.</summary>
    public ScriptedFault Skip(int requests)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(requests);
        return new(Script with { Skip = requests });
    }

    /// <summary>Returns the C# that creates this fault.</summary>
    public override string ToString() => Script.ToString();

    private static ScriptedFault Of(
        ScriptEffect effect, bool hitsAnswer, string to, string containing, TimeSpan? delay = null,
        string? victim = null)
    {
        var script = new FaultScript(effect, hitsAnswer, to, containing) { Delay = delay, Victim = victim };
        return script.Problem is { } problem ? throw new ArgumentException(problem) : new(script);
    }
}
