using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Sim.Checks;
using static RaftKv.Scenarios.Operations.OperationExamples;

namespace RaftKv.Scenarios.Operations;

/// <summary>Runs one request through the log's encoding on a small store, and on the oracle.</summary>
internal sealed class ExampleRun
{
    private readonly KvStateMachine _store = new(new KvOptions());
    private readonly ClientId _client;
    private int _index;

    public ExampleRun(KvRequest request, KvLimits? limits = null)
    {
        Apply(KvRequest.BeginHistory, KvLimits.Default);
        _client = Apply(KvRequest.OpenSession, KvLimits.Default).Session!.Client;
        Before = StoreState.Empty.BeginHistory();
        var grant = KvRequest.GrantLease(TimeSpan.FromMinutes(1), LeaseId);
        foreach (var step in (KvRequest[])[grant, KvRequest.Put(Present, Stored)])
        {
            Apply(step, KvLimits.Default);
            Before = new RequestModel(Before, step, KvLimits.Default, Sizes.Default).State;
        }

        Request = request;
        Result = Apply(request, limits ?? KvLimits.Default);
        Oracle = new RequestModel(Before, request, limits ?? KvLimits.Default, Sizes.Default);
    }

    public KvRequest Request { get; }

    public KvResult Result { get; }

    public StoreState Before { get; }

    public RequestModel Oracle { get; }

    public bool AddsData => Oracle.State.Bytes > Before.Bytes;

    public bool ChangesKeys => Oracle.State.Revision > Before.Revision;

    public bool ShowsValues => HasValues(Oracle.Result);

    /// <summary>Runs the example of an operation with each of the two keys.</summary>
    public static ExampleRun[] Both(KvOperation operation) => [new(Of(operation, Present)), new(Of(operation, Absent))];

    private static bool HasValues(KvResult result) =>
        result.Value is not null || result.Page is { Items.Count: > 0 } || result.Results?.Any(HasValues) == true;

    private KvResult Apply(KvRequest request, KvLimits limits)
    {
        _index++;
        var number = new RequestId((ulong)_index);
        var command = new KvCommand(request, _client, number, number) { Limits = limits };
        return _store.Apply(new LogIndex(_index), KvCommandCodec.Encode(command));
    }
}
