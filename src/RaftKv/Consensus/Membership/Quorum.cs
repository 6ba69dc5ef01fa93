namespace RaftKv.Consensus;

/// <summary>The rule for a majority.</summary>
internal static class Quorum
{
    /// <summary>The smallest majority. Any two majorities of the same voters overlap.</summary>
    public static int Majority(int voters) => (voters / 2) + 1;

    /// <summary>
    /// The highest value that a majority of the voters has reached; <see cref="long.MinValue"/> without voters.
    /// </summary>
    public static long Reached(ReadOnlySpan<NodeId> voters, Func<NodeId, long> valueOf)
    {
        if (voters.IsEmpty)
            return long.MinValue;
        Span<long> values = stackalloc long[voters.Length];
        // Insertion sort, because there are only a few voters.
        for (var count = 0; count < voters.Length; count++)
        {
            var value = valueOf(voters[count]);
            var place = count;
            for (; place > 0 && values[place - 1] > value; place--)
                values[place] = values[place - 1];
            values[place] = value;
        }

        return values[^Majority(values.Length)];
    }
}
