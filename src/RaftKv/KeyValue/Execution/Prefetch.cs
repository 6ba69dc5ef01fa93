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
    public static bool TryRun(KvState state, KvRequest request) => state.Scratch?.Reader is null || state.TryRead(
        (state, request),
        static at => EntriesOf(at.state, at.request).TakeWhile(_ => !at.state.Work.IsSliceOver)
            .Sum(entry => (long)entry.LiveValue.Length),
        out _);

    /// <summary>Finds the entries with those values. It reads none, so a compare of a value counts as true.</summary>
    public static IEnumerable<KvEntry> EntriesOf(KvState state, KvRequest request) =>
        KeysOf(state, request).Select(state.Store.Find).OfType<KvEntry>();

    private static IEnumerable<KvKey> KeysOf(KvState state, KvRequest request)
    {
        if (request.Transaction is not { } transaction)
            return KeyOf(request) is { } key ? [key] : [];
        var compares = transaction.Compares.Take(MostParts).Where(compare => compare.Range is null).ToList();
        var holds = compares.TrueForAll(compare => compare.Target == KvTarget.Value
            || KvCondition.Holds(compare, state.Past.Present(state.Store.Find(compare.Key))));
        var parts = (holds ? transaction.Then : transaction.Else).Take(MostParts);
        return compares.Where(compare => compare is { Target: KvTarget.Value, Expected: not null })
            .Select(compare => compare.Key).Concat(parts.Select(KeyOf).OfType<KvKey>());
    }

    private static KvKey? KeyOf(KvRequest request) => request switch
    {
        { Operation: KvOperation.Scan, Range: { KeysOnly: false, CountOnly: false, Revision: 0 } all } => all.Single,
        { Operation: KvOperation.DeleteRange, ReturnPrevious: true, Range: { } range } => range.Single,
        { Operation: KvOperation.Get or KvOperation.Append or KvOperation.CompareAndSwap } => request.Key,
        { Operation: KvOperation.Put or KvOperation.Delete } when request.KeepValue || request.ReturnPrevious =>
            request.Key,
        _ => null,
    };
}
