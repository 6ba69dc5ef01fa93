using RaftKv.Sim;

namespace Samples;

public static class Protocols
{
    /// <summary>Creates the scenario of each protocol, with or without its mistake.</summary>
    public static OrderedDictionary<string, Func<bool, Action<ScenarioRun>>> All { get; } = new()
    {
        ["register"] = hasMistake => new RegisterScenario(writesBack: !hasMistake).Simulate,
        ["primary"] = hasMistake => new PrimaryBackup(confirmsReads: !hasMistake).Simulate,
        ["paxos"] = hasMistake => new Paxos(countsAcceptors: !hasMistake).Simulate,
        ["vote"] = hasMistake => new Election(flushesVotes: !hasMistake).Simulate,
        ["starve"] = hasMistake => new LoyalVoters(stepsDown: !hasMistake).Simulate,
        ["lease"] = hasMistake => new Leases(usesMonotonicClock: !hasMistake).Simulate,
        ["commit"] = hasMistake => new TwoPhaseCommit(logsDecision: !hasMistake).Simulate,
        ["rename"] = hasMistake => new FileReplacement(flushesDirectory: !hasMistake).Simulate,
    };
}
