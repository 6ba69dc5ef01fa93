namespace RaftKv.HistoryChecker.Commands;

/// <summary>Prepares text from a history for a terminal.</summary>
internal static class Terminal
{
    /// <summary>Spells out control characters, so that a value cannot break a line or move the cursor.</summary>
    public static string Escape(string text) => string.Concat(text.Select(letter => letter switch
    {
        '\n' => @"\n",
        '\r' => @"\r",
        '\t' => @"\t",
        _ => char.IsControl(letter) ? $@"\u{(int)letter:x4}" : letter.ToString(),
    }));
}
