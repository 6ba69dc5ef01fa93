namespace RaftKv.HistoryChecker.Generation;

/// <summary>Generates Jepsen's list-append workload: transactions of one to four reads and appends.</summary>
internal static class ListGenerator
{
    private const int StepsMax = 4;

    // As in Jepsen, a new key replaces one that has had its appends.
    private const int AppendsPerKey = 32;

    /// <summary>Writes a strictly serializable history as EDN.</summary>
    public static void Write(Workload workload, Stream output)
    {
        var chance = new SplitMix(workload.Seed);
        var keys = Enumerable.Range(0, workload.Keys).Select(key => (Key: key, Appends: 0, List: "")).ToArray();
        var nextKey = workload.Keys;
        var events = new List<(long Time, bool IsReturn, int Client, string Value)>();
        foreach (var (client, call, effect, @return) in Schedule.Of(workload, chance))
        {
            List<string> asked = [], answered = [];
            for (var steps = chance.Below(StepsMax); steps >= 0; steps--)
            {
                ref var one = ref keys[chance.Below(keys.Length)];
                var isRead = chance.Below(2) == 0;
                asked.Add(isRead ? $"[:r {one.Key} nil]" : $"[:append {one.Key} {++one.Appends}]");
                answered.Add(isRead ? $"[:r {one.Key} [{one.List.TrimStart()}]]" : asked[^1]);
                one.List += isRead || effect == long.MaxValue ? "" : $" {one.Appends}";
                one = one.Appends == AppendsPerKey ? (nextKey++, 0, "") : one;
            }

            events.Add((call, false, client, string.Join(' ', asked)));
            if (@return != long.MaxValue)
                events.Add((@return, true, client, string.Join(' ', answered)));
        }

        using var text = new StreamWriter(output, leaveOpen: true) { NewLine = "\n" };
        foreach (var (_, isReturn, client, value) in events.OrderBy(one => (one.Time, one.IsReturn)))
            text.WriteLine($"{{:process {client}, :type {(isReturn ? ":ok" : ":invoke")}, :f :txn, :value [{value}]}}");
    }
}
