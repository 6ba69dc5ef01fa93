using RaftKv.KeyValue;

namespace RaftKv.CoreRigs;

/// <summary>Results as text, to compare them. Memory would be compared by reference.</summary>
internal static class KvResults
{
    /// <summary>All fields except the detail, whose wording may change.</summary>
    public static string Describe(in KvResult result) =>
        result.Status == KvStatus.Expired
            ? "Expired"
            : $"{result.Status} {result.Revision}{(result.Succeeded ? " yes" : "")}"
              + (result.Value is { } value ? $" '{KvCommands.Text(value)}'" : "")
              + (result.Page is { } page ? $" [{Describe(page)}]" : "")
              + (result.Results is { } results
                  ? $" ({string.Join(", ", results.Select(each => Describe(each)))})"
                  : "");

    private static string Describe(KvPage page) =>
        string.Join(' ', page.Items.Select(item => $"{item.Key}={KvCommands.Text(item.Value)}"))
        + (page.Next is { } next ? $" next {next}" : "");
}
