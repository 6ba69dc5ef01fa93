using RaftKv.KeyValue;

namespace RaftKv.Scenarios.Operations;

/// <summary>A valid request for each operation. The tests of this folder run it, and judge its traits.</summary>
internal static class OperationExamples
{
    /// <summary>A key with the value <see cref="Stored"/>.</summary>
    public const string Present = "present";
    public const string Absent = "absent";
    public const string Stored = "99999";

    /// <summary>A lease that exists.</summary>
    public const long LeaseId = 1;

    public static IEnumerable<KvOperation> All => Enum.GetValues<KvOperation>();

    /// <summary>The operations on a store that a program may ask of its Clerk.</summary>
    public static IEnumerable<KvOperation> OfPrograms =>
        All.Where(operation => Of(operation, Present) is { Traits.Sender: OperationSender.Program, IsOfClass: false });

    /// <summary>The example. With one of the two keys, it adds data or returns values if any request does.</summary>
    public static KvRequest Of(KvOperation operation, KvKey key) => operation switch
    {
        KvOperation.Get => KvRequest.Get(key),
        KvOperation.Put => KvRequest.Put(key, "1"),
        KvOperation.Append => KvRequest.Append(key, "1"),
        KvOperation.Delete => KvRequest.Delete(key),
        KvOperation.CompareAndSwap => KvRequest.CompareAndSwap(key, (string?)null, "1"),
        KvOperation.Scan => KvRequest.Scan(KvScan.Of(key)),
        KvOperation.Transaction => KvRequest.Transact(new([], [KvRequest.Get(key), KvRequest.Put(key, "1")], [])),
        KvOperation.OpenSession => KvRequest.OpenSession,
        KvOperation.KeepAlive => KvRequest.KeepAlive,
        KvOperation.CloseSession => KvRequest.CloseSession,
        KvOperation.DeleteRange => KvRequest.DeleteRange(KvScan.Of(key)),
        KvOperation.Compact => KvRequest.Compact(2),
        KvOperation.GrantLease => KvRequest.GrantLease(TimeSpan.FromSeconds(1), LeaseId + 1),
        KvOperation.KeepLease => KvRequest.RenewLease(LeaseId),
        KvOperation.RevokeLease => KvRequest.RevokeLease(LeaseId),
        KvOperation.ReadLeases => KvRequest.ReadLeases(LeaseId),
        KvOperation.Watch => KvRequest.Watch(KvScan.Of(key), 1, TimeSpan.Zero),
        KvOperation.BeginHistory => KvRequest.BeginHistory,
        KvOperation.ExpireLeases => KvRequest.ExpireLeases,
        KvOperation.Alarm => new KvAlarm(KvAlarmKind.NoSpace, 1).ToRequest(isRaised: true),
        KvOperation.Call or KvOperation.Query => new KvRequest(operation, "Method"),
    };

    public static KvCommand CommandOf(KvRequest request) => new(request, default, new RequestId(1), new RequestId(1));
}
