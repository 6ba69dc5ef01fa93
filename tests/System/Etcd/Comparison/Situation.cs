using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>A request, with all that decides its answer.</summary>
internal sealed record Situation(EtcdState State, Caller? Caller, IMessage Request)
{
    public static readonly EtcdModel Model = new();

    /// <summary>The request, and everything inside it if it is a transaction.</summary>
    public IEnumerable<IMessage> Parts => KeyCalls.PartsOf(Request);

    /// <summary>The operations that the request would execute.</summary>
    public IEnumerable<IMessage> Path => KeyCalls.PathOf(State.Keys, Request);

    /// <summary>Whether a put keeps the value or the lease of a key that its transaction has deleted.</summary>
    public bool CrashesEtcd => Path.Index().Any(step => step.Item is PutRequest put
        && (put.IgnoreValue || put.IgnoreLease) && Path.Take(step.Index).OfType<DeleteRangeRequest>()
            .Any(delete => KeySpace.Covers(delete.Key, delete.RangeEnd, put.Key)));

    /// <summary>What etcd 3.6 does. <see cref="ComparedStream"/> predicts the responses of Watch.</summary>
    public Step Step() => Request is WatchRequest ? new Step(State, Answer.Waits) : Model.Step(State, Caller, Request);
}
