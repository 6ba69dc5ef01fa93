using RaftKv.KeyValue;

namespace RaftKv.Sim.Checks;

/// <summary>The manual's rules for an operation. The oracle never asks the product's traits.</summary>
/// <param name="Writes">Whether it may change the store by itself.</param>
/// <param name="NeedsSpace">Whether it may add a value or a lease, so that a full store may refuse it.</param>
/// <param name="KeepsResult">Whether it is a write whose result may have values, which its session keeps.</param>
/// <param name="CanBePart">Whether a transaction may contain it.</param>
internal readonly record struct OperationRules(bool Writes, bool NeedsSpace, bool KeepsResult, bool CanBePart)
{
    public static OperationRules Of(KvRequest request) => request.Operation switch
    {
        KvOperation.Get or KvOperation.Scan =>
            new(Writes: false, NeedsSpace: false, KeepsResult: false, CanBePart: true),
        KvOperation.ReadLeases or KvOperation.Watch =>
            new(Writes: false, NeedsSpace: false, KeepsResult: false, CanBePart: false),
        KvOperation.Put or KvOperation.Append =>
            new(Writes: true, NeedsSpace: true, KeepsResult: false, CanBePart: true),
        KvOperation.Delete or KvOperation.DeleteRange =>
            new(Writes: true, NeedsSpace: false, KeepsResult: false, CanBePart: true),
        KvOperation.CompareAndSwap => new(Writes: true, NeedsSpace: true, KeepsResult: true, CanBePart: false),
        KvOperation.Transaction => new(Writes: false, NeedsSpace: false, KeepsResult: true, CanBePart: true),
        KvOperation.GrantLease => new(Writes: true, NeedsSpace: true, KeepsResult: false, CanBePart: false),
        KvOperation.Compact or KvOperation.KeepLease or KvOperation.RevokeLease or KvOperation.OpenSession
            or KvOperation.KeepAlive or KvOperation.CloseSession or KvOperation.BeginHistory or KvOperation.ExpireLeases
            or KvOperation.Alarm or KvOperation.Call or KvOperation.Query =>
            new(Writes: true, NeedsSpace: false, KeepsResult: false, CanBePart: false),
    };
}
