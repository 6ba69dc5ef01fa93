namespace RaftKv.Server;

/// <summary>What a key-value store demands of its members.</summary>
internal sealed class StoreDemands(KvServer server) : IMemberDemands
{
    public int RecordedProtocol => server.StateMachine.State.Format.Protocol;

    public void RecordFormat() => server.Chores.BeginHistory();

    public string? WhyTooSmall(Wire.Hello learner) => server.Memory.WhyTooSmall(learner);
}
