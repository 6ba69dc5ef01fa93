namespace RaftKv.HistoryChecker.Commands;

/// <summary>A tab-separated table of files and their expected verdicts.</summary>
internal static class ExpectedVerdicts
{
    /// <summary>Reads a table. On failure, writes the reason to the error stream and returns null.</summary>
    public static IReadOnlyList<(string File, string Expected)>? Read(string table, TextWriter error)
    {
        string[] lines;
        try
        {
            lines = File.ReadAllLines(table);
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            error.WriteLine($"{table}: {exception.Message}");
            return null;
        }

        var header = Math.Max(0, Array.FindIndex(lines, line => !string.IsNullOrWhiteSpace(line)));
        var columns = lines.Length == 0 ? [] : lines[header].Split('\t');
        var (file, expected) = (IndexOf(columns, "file"), IndexOf(columns, "expected"));
        if (file < 0 || expected < 0)
        {
            error.WriteLine($"{table}:{header + 1}: the header needs the columns 'file' and 'expected', with tabs");
            return null;
        }

        var rows = new List<(string, string)>();
        for (var i = header + 1; i < lines.Length; i++)
        {
            if (string.IsNullOrWhiteSpace(lines[i]))
                continue;
            var cells = lines[i].Split('\t');
            if (cells.Length != columns.Length || VerdictIn(cells[expected]) is not { } verdict)
            {
                error.WriteLine(
                    $"{table}:{i + 1}: expected {columns.Length} tab-separated cells, "
                    + "with 'linearizable' or 'illegal' in the column 'expected'");
                return null;
            }

            rows.Add((FileIn(cells[file], table), verdict));
        }

        if (rows.Count > 0)
            return rows;
        error.WriteLine($"{table}:{lines.Length}: the table names no file");
        return null;
    }

    private static int IndexOf(string[] columns, string name) =>
        columns.Contains(name) ? Array.IndexOf(columns, name) : Array.FindIndex(columns, cell => Says(cell, name));

    private static string? VerdictIn(string cell) =>
        Array.Find(["linearizable", "illegal"], verdict => Says(cell, verdict));

    /// <summary>The name of a file may itself have blanks or quotes around it.</summary>
    private static string FileIn(string cell, string table) =>
        Path.Exists(Path.Combine(Path.GetDirectoryName(table) ?? "", cell)) ? cell : TextOf(cell);

    private static bool Says(string cell, string word) =>
        TextOf(cell).Trim().Equals(word, StringComparison.OrdinalIgnoreCase);

    /// <summary>Removes the blanks around a cell, and the quotes that a spreadsheet adds.</summary>
    private static string TextOf(string cell) => cell.Trim() switch
    {
        ['"', .. var quoted, '"'] => quoted.Replace("\"\"", "\"", StringComparison.Ordinal),
        var plain => plain,
    };
}
