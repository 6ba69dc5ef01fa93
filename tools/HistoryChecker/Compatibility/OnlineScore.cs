using System.CommandLine;
using System.Globalization;
using RaftKv.Linearizability;

namespace RaftKv.HistoryChecker.Compatibility;

/// <summary><c>score --online</c> of version 0.1.0. Its two columns come from the ordinary check.</summary>
internal static class OnlineScore
{
    public const string Header = "\tonline\tevents_per_s";

    public static Option<bool> Option() => new("--online") { Hidden = true };

    public static string Cells((Verdict Verdict, long Events) online, double ms) => string.Create(
        CultureInfo.InvariantCulture,
        $"\t{online.Verdict.Name()}\t{1_000 * online.Events / Math.Max(ms, 0.001):0}");
}
