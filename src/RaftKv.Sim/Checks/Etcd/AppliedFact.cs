using RaftKv.Sim.Oracle;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A write has succeeded during its call, although the member had no memory for its response.</summary>
internal sealed class AppliedFact(StoreRules rules, Exchange call) : Fact(call, call.CalledTicks, call.EndedTicks)
{
    public override bool HidesChanges => true;

    public override EtcdState? Apply(Instant instant) =>
        rules.Step(instant.State, Call.Request) is { Answer.Error: null } step ? step.State : null;

    public override string Contradiction(Instant instant) =>
        $"is said to be applied, but a watch of all keys has not reported that after revision {instant.Revision}";
}
