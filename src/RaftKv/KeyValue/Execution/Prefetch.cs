namespace RaftKv.KeyValue;

/// <summary>
/// Reads the single values that a command will probably need, before it begins. So the state stays readable while the
/// command waits for the disk. A value that this overlooks makes the command wait halfway.
/// </summary>
internal static class Prefetch
{
    /// <summary>Of a transaction's compares, and of its operations, only so many count.</summary>
    private const int MostParts = 8;

    /// <returns>False if the command must wait, see <see cref="KvState.TryRead"/>.</returns>
    public static bool TryRun(KvState state, KvRequest request) => state.Scratch?.Reader is null
        || state.TryRead((state, request), static at => Run(at.state, at.request), out _);

    private static int Run(KvState state, KvRequest request)
    {
        if (request.Transaction is not { } transaction)
            return Read(state, request);
        var holds = transaction.Compares.Take(MostParts).All(compare => compare.Range is not null
            || state.Work.IsSliceOver || KvCondition.Holds(compare, state.Past.Present(state.Store.Find(compare.Key))));
        return (holds ? transaction.Then : transaction.Else).Take(MostParts).Sum(part => Read(state, part));
    }

    /// <returns>The length of the value.</returns>
    private static int Read(KvState state, KvRequest request) =>
        !state.Work.IsSliceOver && KeyOfNeededValue(request) is { } key && state.Store.Find(key) is { } entry
            ? entry.LiveValue.Length
            : 0;

    private static KvKey? KeyOfNeededValue(KvRequest request) => request switch
    {
        { Operation: KvOperation.Scan, Range: { KeysOnly: false, CountOnly: false, Revision: 0 } range } => range.Single,
        { Operation: KvOperation.DeleteRange, ReturnPrevious: true, Range: { } range } => range.Single,
        { Operation: KvOperation.Get or KvOperation.Append or KvOperation.CompareAndSwap } => request.Key,
        { Operation: KvOperation.Put or KvOperation.Delete } when request.KeepValue || request.ReturnPrevious =>
            request.Key,
        _ => null,
    };
}
