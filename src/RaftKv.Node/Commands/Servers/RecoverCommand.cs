using System.CommandLine;
using RaftKv.Consensus;
using RaftKv.Node.Startup;
using RaftKv.Server;

namespace RaftKv.Node.Commands;

/// <summary>
/// <c>recover</c>: makes a new cluster from the data directory of one node after a majority of the old cluster is lost
/// for good. Without the operator's consent it changes nothing and only describes the data.
/// </summary>
internal static class RecoverCommand
{
    private const int ListedOmissions = 10;

    public static Command Create()
    {
        var consent = new Option<bool>("--accept-data-loss")
        {
            Description = "Make the new cluster. Without this flag, only show what it would contain.",
        };
        var command = new Command(
            "recover", "Make a new cluster from one node's data after a majority is lost for good.");
        var flags = new NodeFlags();
        flags.AddTo(command, consent);
        command.SetAction(async (parsed, _) =>
        {
            var (options, output) = (flags.Load(parsed), parsed.InvocationConfiguration.Output);
            using var node = StoppedNode.Open(options);
            var found = await node.ReadAsync();
            foreach (var line in Describe(options, found))
                await output.WriteLineAsync(line);
            if (!parsed.GetValue(consent))
            {
                await output.WriteLineAsync(
                    """

                    Nothing has changed. If other nodes survived too, run this command for each of them, and choose the
                    one whose last entry has the highest term. If the terms are equal, choose the node with the highest
                    entry number. Copy its directory, then run the command again with --accept-data-loss.
                    """);
                return ExitCode.Good;
            }

            await node.RecoverAsync();
            await output.WriteLineAsync(
                $"""

                Node {options.Id} is now the only member of a new cluster. Start it with `serve`, and add new nodes with
                ids from {found.Configuration.HighestId.Value + 1} on. Never start an old node with its old data again.
                """);
            return ExitCode.Good;
        });
        return command;
    }

    private static IEnumerable<string> Describe(NodeOptions options, StoredMembers found) =>
    [
        $"{options.DataDirectory} holds data of node {options.Id} of cluster '{options.ClusterId}':",
        $"  members     {string.Join(", ", found.Configuration.Members.Select(Describe))}",
        $"  last entry  {found.LastIndex} of term {found.LastTerm}",
        $"  committed   {(found.Committed == LogIndex.Zero
            ? "one node alone cannot tell" : $"at least up to entry {found.Committed}")}",
        $"The new cluster keeps all entries up to {found.LastIndex}, committed or not. Later writes are lost, even if",
        "clients were told that they succeeded.",
        .. Omissions(found.Unreadable),
    ];

    private static IEnumerable<string> Omissions(IReadOnlyList<UnreadableEntry> unreadable)
    {
        if (unreadable.Count == 0)
            yield break;
        yield return "";
        yield return $"WARNING: {unreadable.Count} {(unreadable.Count == 1 ? "entry" : "entries")} cannot be read, and "
            + "the new cluster leaves them out:";
        foreach (var entry in unreadable.Take(ListedOmissions))
            yield return $"  entry {entry.Index} of term {entry.Term}: {entry.Problem}";
        if (unreadable.Count > ListedOmissions)
            yield return $"  and {unreadable.Count - ListedOmissions} more, up to entry {unreadable[^1].Index}";
    }

    private static string Describe(Member member) => $"{member.Id.Value} at {member.Address}";
}
