namespace RaftKv.Sim.Programs;

/// <summary>The names of <see cref="FaultKinds"/> on the command line.</summary>
internal static class FaultNames
{
    private static readonly (string Name, FaultKinds Kind)[] _names =
    [
        ("all", FaultKinds.All),
        ("partitions", FaultKinds.Partitions),
        ("connections", FaultKinds.Connections),
        ("pieces", FaultKinds.Pieces),
        ("crashes", FaultKinds.Crashes),
        ("power", FaultKinds.PowerLosses),
        ("pauses", FaultKinds.Pauses),
        ("disks", FaultKinds.Disks),
        ("clocks", FaultKinds.Clocks),
        ("threads", FaultKinds.Threads),
        ("fsync", FaultKinds.Flushes),
    ];

    /// <summary>The names, separated by commas.</summary>
    public static string List => string.Join(',', _names.Select(entry => entry.Name));

    /// <summary>Parses <c>none</c> or a list of names.</summary>
    public static FaultKinds Parse(string text, Action<string> reportProblem)
    {
        if (text is "none")
            return FaultKinds.None;
        var kinds = FaultKinds.None;
        foreach (var name in text.Split(','))
        {
            var kind = _names.FirstOrDefault(entry => entry.Name == name).Kind;
            if (kind == FaultKinds.None)
                reportProblem($"--faults: there is no kind '{name}'. Use none, or some of {List}.");
            kinds |= kind;
        }

        return kinds;
    }
}
