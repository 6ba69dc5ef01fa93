using System.Globalization;

namespace RaftKv.Torture.Drills;

/// <summary>The committed tables. Each row begins with a drill, a client and a harm.</summary>
internal static class DrillFiles
{
    /// <summary>The counts that may be worse than a control's, each with the gain that pays for it.</summary>
    public static IReadOnlyDictionary<(string Drill, Count Count), string> Excused => field ??= Read("excused.tsv");

    /// <summary>The highest counts of the steady drills. Those without a row are zero.</summary>
    public static IReadOnlyDictionary<(string Drill, Count Count), string> Expected => field ??= Read("expected.tsv");

    /// <summary>The committed counts of a drill, as if a control had run.</summary>
    public static Outcome ExpectedOf(Drill drill) => new(
        Clients: null,
        Expected.Where(row => row.Key.Drill == drill.Name)
            .ToDictionary(row => row.Key.Count, row => int.Parse(row.Value, CultureInfo.InvariantCulture)),
        new Dictionary<string, TimeSpan>());

    private static Dictionary<(string Drill, Count Count), string> Read(string name)
    {
        using var file = new StreamReader(typeof(DrillFiles).Assembly.GetManifestResourceStream($"drills.{name}")!);
        var rows = file.ReadToEnd().Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
        return rows.Skip(1).Select(row => row.Split('\t') is [var drill, var client, var harm, var rest]
            ? KeyValuePair.Create((drill, new Count(client, Enum.Parse<Harm>(harm, ignoreCase: true))), rest)
            : throw new InvalidDataException($"This row of {name} needs four columns with tabs between them: {row}"))
            .ToDictionary();
    }
}
