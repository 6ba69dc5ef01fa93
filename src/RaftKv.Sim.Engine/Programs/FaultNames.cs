namespace RaftKv.Sim.Programs;

/// <summary>The names of <see cref="FaultKinds"/> on the command line.</summary>
internal static class FaultNames
{
    /// <summary>The default, and the meaning of <c>all</c>.</summary>
    public const FaultKinds Usual = FaultKinds.All | FaultKinds.Stops;

    private static readonly (string Name, FaultKinds Kind)[] _names =
    [
        ("all", Usual),
        ("partitions", FaultKinds.Partitions),
        ("connections", FaultKinds.Connections),
        ("pieces", FaultKinds.Pieces),
        ("crashes", FaultKinds.Crashes),
        ("power", FaultKinds.PowerLosses),
        ("pauses", FaultKinds.Pauses),
        ("disks", FaultKinds.Disks),
        ("clocks", FaultKinds.Clocks),
        ("threads", FaultKinds.Threads),
        ("stops", FaultKinds.Stops),
        ("fsync", FaultKinds.Flushes),
    ];

    /// <summary>The names, separated by commas.</summary>
    public static string List => string.Join(',', _names.Select(entry => entry.Name));

    /// <summary>Parses <c>none</c> or a list of names. A name with a minus before it takes its kind away.</summary>
    public static FaultKinds Parse(string text, Action<string> reportProblem)
    {
        if (text is "none")
            return FaultKinds.None;
        var (kinds, without) = (FaultKinds.None, FaultKinds.None);
        foreach (var word in text.Split(','))
        {
            var name = word.StartsWith('-') ? word[1..] : word;
            var kind = _names.FirstOrDefault(entry => entry.Name == name).Kind;
            if (kind == FaultKinds.None)
                reportProblem($"--faults: there is no kind '{name}'. Use none, or some of {List}.");
            if (name == word)
                kinds |= kind;
            else
                without |= kind;
        }

        if (kinds == FaultKinds.None && without != FaultKinds.None)
            reportProblem($"--faults: say from which kinds to take some away, as in all,{text}.");
        return kinds & ~without;
    }
}
