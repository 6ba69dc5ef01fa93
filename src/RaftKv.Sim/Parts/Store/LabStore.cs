using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Parts;

/// <summary>A store without a server. The drill plays its log, and gives each command its time and limits.</summary>
internal sealed class LabStore(KvOptions options)
{
    private ulong _commands;
    private ClientId? _client;

    public KvStateMachine Machine { get; } = new(options);

    public KvLimits Limits { get; set; } = options.Limits;

    public long TimeMs { get; set; }

    /// <summary>The number of turns that the last request has taken.</summary>
    public int Turns { get; private set; }

    public static LabStore WithHistory(KvOptions options)
    {
        var store = new LabStore(options);
        store.Apply(KvRequest.BeginHistory, default);
        return store;
    }

    /// <summary>Applies a request in the store's own session.</summary>
    public KvResult Apply(KvRequest request) =>
        Apply(request, _client ??= Apply(KvRequest.OpenSession, default).Session!.Client);

    /// <summary>Applies a request that acknowledges all earlier ones.</summary>
    public KvResult Apply(KvRequest request, ClientId client)
    {
        var number = new RequestId(++_commands);
        var command = new KvCommand(request, client, number, number) { TimeMs = TimeMs, Limits = Limits };
        var bytes = KvCommandCodec.Encode(command);
        for (Turns = 1; ; Turns++)
        {
            if (((IAppliesInSlices<KvResult>)Machine).TryApply(new LogIndex((long)_commands), bytes, out var result))
                return result;
        }
    }
}
