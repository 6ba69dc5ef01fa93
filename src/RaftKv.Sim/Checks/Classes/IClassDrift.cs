using RaftKv.Classes;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>Changes what a <see cref="CheckedClass"/> does on the server on whose loop it runs.</summary>
internal interface IClassDrift
{
    /// <summary>Changes the state of some servers after a command.</summary>
    /// <returns>Whether it has.</returns>
    bool TryDisturb(ClassInstance instance, CallInput input);

    /// <summary>Rewords a refusal, or marks the result of a query on a server that must know that it differs.</summary>
    CallOutcome Disturb(KvRequest call, CallOutcome outcome);
}
