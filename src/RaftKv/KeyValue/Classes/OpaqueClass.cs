namespace RaftKv.KeyValue;

/// <summary>
/// Stands in for a class whose code a tool lacks. It accepts every call and does nothing, so the store still counts the
/// commands and follows the versions.
/// </summary>
internal sealed class OpaqueClass : IHostedClass, IHostedInstance
{
    public string Name => "the class";

    public HostedVersion Newest { get; } = new(int.MaxValue, "");

    public int OldestReader => 0;

    public PendingTimer? NextTimer => null;

    public long? NextKeyExpiryMs => null;

    public string? WhyUnknown(KvRequest request, HostedVersion version) => null;

    public IEnumerable<string> WarningsOf(HostedVersion version) => [];

    public bool FreesMemory(KvRequest call) => false;

    public IHostedInstance Create(HostedVersion version) => this;

    public IHostedInstance Load(ReadOnlyMemory<byte> state, HostedVersion version) => this;

    public CallOutcome Run(KvRequest request, CallInput input) => new(new KvResult(KvStatus.Ok) { Succeeded = true });

    public byte[] Save() => [];

    public StateSurvey Survey(HostedVersion? blocked) => new(0, 0, []);

    public IHostedInstance Upgrade(HostedVersion version, bool convertsTimers, Action<byte[]>? reloaded) => this;

    public string? FindObstacle(HostedVersion version) => null;
}
