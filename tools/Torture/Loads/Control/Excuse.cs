namespace RaftKv.Torture.Loads;

/// <summary>A load that may harm a bystander, because real etcd does no better.</summary>
/// <param name="Load">The name of the load.</param>
/// <param name="Bystander">The name of the bystander.</param>
/// <param name="OnRaftKv">What the bystander has met on RaftKv.</param>
/// <param name="OnEtcd">What was measured on etcd.</param>
internal sealed record Excuse(string Load, string Bystander, string OnRaftKv, string OnEtcd)
{
    public const string FileName = "excused.tsv";

    /// <summary>The rows of <see cref="FileName"/>.</summary>
    /// <exception cref="InvalidDataException">A row does not have four columns.</exception>
    public static IReadOnlyList<Excuse> Listed => field ??= ReadList();

    /// <summary>The row for <see cref="FileName"/>.</summary>
    public override string ToString() => string.Join('\t', Load, Bystander, OnRaftKv, OnEtcd);

    private static List<Excuse> ReadList()
    {
        using var file = new StreamReader(typeof(Excuse).Assembly.GetManifestResourceStream(FileName)!);
        var rows = file.ReadToEnd().Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
        return [.. rows.Skip(1).Select(Parse)];
    }

    private static Excuse Parse(string row) => row.Split('\t') is [var load, var bystander, var onRaftKv, var onEtcd]
        ? new Excuse(load, bystander, onRaftKv, onEtcd)
        : throw new InvalidDataException($"This row of {FileName} needs four columns with tabs between them: {row}");
}
