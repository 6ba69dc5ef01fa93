namespace RaftKv.Node.Startup;

/// <summary>Finds the word that a user has probably meant.</summary>
internal static class Spelling
{
    /// <summary>A question to append to a message; empty if no word is similar.</summary>
    public static string Advice(string word, IEnumerable<string> known) =>
        Similar(word, known) is { } similar ? $" Did you mean {similar}?" : "";

    /// <summary>The most similar word, if at most a third of the letters differ.</summary>
    public static string? Similar(string word, IEnumerable<string> known) => known
        .Select(candidate => (Candidate: candidate, Distance: Distance(word, candidate)))
        .Where(found => found.Distance <= word.TrimStart('-').Length / 3)
        .OrderBy(found => found.Distance).FirstOrDefault().Candidate;

    /// <summary>How many letters must be inserted, deleted or replaced to get the other word.</summary>
    private static int Distance(string from, string to)
    {
        var row = Enumerable.Range(0, to.Length + 1).ToArray();
        for (var i = 1; i <= from.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= to.Length; j++)
            {
                var replaced = diagonal + (from[i - 1] == to[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(replaced, Math.Min(row[j], row[j - 1]) + 1);
            }
        }

        return row[^1];
    }
}
