using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>The model of etcd with the limits of a seed, for requests that were permitted.</summary>
internal sealed class StoreRules(SeedConfiguration configuration)
{
    /// <summary>The log counts time in whole milliseconds, and each leader may round.</summary>
    private static readonly long _roundingTicks = TimeSpan.FromMilliseconds(5).Ticks;
    private static readonly Caller _root = new(Accounts.Root);
    private static readonly EtcdError[] _errorsOfKeys = [EtcdError.EmptyKey, EtcdError.LeaseNotFound];

    private readonly EtcdModel _model = new()
    {
        MaxOperations = configuration.Etcd!.Limits.MaxTransactionOperations,
        RefusesUnknownCompares = true,
    };

    /// <summary>Whether the model knows a request, and the request may change its state.</summary>
    public static bool Writes(IMessage request) => Knows(request) && !EtcdModel.IsReadOnly(request);

    /// <summary>Whether the model answers a request. It has neither members nor streams of events.</summary>
    public static bool Knows(IMessage request) => MethodPaths.Of(request).Split('/')[1] is "etcdserverpb.KV"
        or "etcdserverpb.Lease" or "etcdserverpb.Auth" or "v3lockpb.Lock" or "v3electionpb.Election";

    public bool IsMalformed(IMessage request) =>
        RequestForm.Refusal(request, _model.MaxOperations, _model.RefusesUnknownCompares) is not null;

    /// <summary>The least true time in which the servers' clocks count some seconds.</summary>
    public long ShortestTicks(long seconds) =>
        (Math.Min(seconds, 1_000_000) * TimeSpan.TicksPerSecond / (configuration.Faults.ClockFaults ? 2 : 1))
        - _roundingTicks;

    /// <summary>Makes a call. RaftKv keeps its users among the keys, so each change of them takes a revision.</summary>
    public Step Step(EtcdState state, IMessage request)
    {
        var step = _model.Step(state, _root, request);
        // Locks and elections pass the errors of keys on with their codes, which etcd drops.
        if (step.Answer.Error is { Code: EtcdError.Unknown } error
            && Array.Find(_errorsOfKeys, known => known.Text == error.Text) is { } coded)
            step = step with { Answer = coded };
        if (ReferenceEquals(step.State.Accounts, state.Accounts))
            return ReferenceEquals(step.State.Keys, state.Keys) ? step with { State = state } : step;
        var (keys, accounts) = (step.State.Keys.Skip(), step.State.Accounts);
        if (request is AuthRoleGrantPermissionRequest grant)
            accounts = accounts.AfterReplacing(state.Accounts, grant);
        return new Step(
            step.State with { Keys = keys, Accounts = accounts }, Answer.Of(step.Answer.Response!, keys.Revision));
    }
}
