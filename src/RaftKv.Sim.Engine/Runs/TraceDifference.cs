namespace RaftKv.Sim;

/// <summary>Finds the first difference between the traces of two runs.</summary>
internal static class TraceDifference
{
    private const int Context = 5;

    /// <summary>Prints the first lines that differ, and some equal lines before them.</summary>
    /// <returns>Whether there is a difference.</returns>
    public static bool Print(IEnumerable<string> left, IEnumerable<string> right, TextWriter output)
    {
        var common = new Queue<string>();
        var number = 0;
        using var others = right.GetEnumerator();
        foreach (var line in left)
        {
            number++;
            var other = others.MoveNext() ? others.Current : null;
            if (line == other)
            {
                common.Enqueue(line);
                if (common.Count > Context)
                    common.Dequeue();
                continue;
            }

            return Differ(line, other);
        }

        if (others.MoveNext())
            return Differ(null, others.Current);
        output.WriteLine($"The runs are equal: {number} lines.");
        return false;

        bool Differ(string? first, string? second)
        {
            output.WriteLine($"The runs differ at line {number}:");
            foreach (var line in common)
                output.WriteLine($"   {line}");
            output.WriteLine($" 1 {first ?? "(the end)"}");
            output.WriteLine($" 2 {second ?? "(the end)"}");
            return true;
        }
    }
}
