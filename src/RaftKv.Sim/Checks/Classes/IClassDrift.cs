using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>Changes what a <see cref="CheckedClass"/> gives to the server on whose loop it runs.</summary>
internal interface IClassDrift
{
    /// <summary>Gives some servers other hashes for their fields.</summary>
    StateSurvey Disturb(StateSurvey survey);

    /// <summary>Marks the result of a query on a server that knows that it differs.</summary>
    CallOutcome Disturb(CallOutcome query);
}
