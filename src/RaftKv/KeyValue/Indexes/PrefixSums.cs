namespace RaftKv.KeyValue;

/// <summary>Numbers that can change, with the sum of the first ones, both in O(log n) steps (Fenwick 1994).</summary>
internal sealed class PrefixSums
{
    // Element i has the sum of the numbers from i & (i + 1) to i.
    private readonly int[] _sums;

    /// <param name="numbers">The numbers. This object takes the array over.</param>
    public PrefixSums(int[] numbers)
    {
        _sums = numbers;
        for (var i = 0; i < _sums.Length; i++)
        {
            var parent = i | (i + 1);
            if (parent < _sums.Length)
                _sums[parent] += _sums[i];
        }
    }

    public void Add(int index, int change)
    {
        for (var i = index; i < _sums.Length; i |= i + 1)
            _sums[i] += change;
    }

    public int SumBefore(int index)
    {
        var sum = 0;
        for (var end = index; end > 0; end &= end - 1)
            sum += _sums[end - 1];
        return sum;
    }
}
