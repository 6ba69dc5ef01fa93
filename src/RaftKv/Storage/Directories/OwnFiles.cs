using System.Text.RegularExpressions;

namespace RaftKv.Storage;

/// <summary>
/// The names that any release gives to files in a node's directories. A node opens, changes and deletes no other file.
/// </summary>
internal static partial class OwnFiles
{
    /// <summary>Segments and snapshots. The snapshots beside a log in the format RFKVWAL1 have no group.</summary>
    private const string Data = @"wal-[0-9]{16}\.log|snapshot-([0-9]{10}-)?[0-9]{19}-[0-9]{19}(-changes)?";

    private const string Small = $"{LayoutFile.Name}|{IncarnationFile.Name}|{StopFile.Name}|{PromiseFile.Name}"
        + $"|{FingerprintFile.Name}|{RuntimeFile.Name}|{SuspectFile.Prefix}[0-9]+|log-directory|log-stage|owner|stage";

    private const string OfSalvage = "damaged-[0-9]+-";

    private const string Temporary =
        $@"(({Data}|blank)(\.[0-9]+)?|{Small}|{OfSalvage}|repair(\.tmp)?|values-[0-9]+|probe|member)\.tmp";

    private const string Link = @"wal-[0-9]{16}\.keep";

    [GeneratedRegex($@"^(({OfSalvage})?({Data})|{Link}|{Small}|{Temporary}|{NewStorage.Marker}|lock)\z")]
    private static partial Regex AnyName { get; }

    /// <summary>Whether a file is a node's own.</summary>
    public static bool Include(string name) => AnyName.IsMatch(name);
}
