using System.Text.Json;

namespace RaftKv.Sim.World;

/// <summary>The kinds of faults that the summary of a sweep counts.</summary>
internal enum CountedFault
{
    Crashes,
    PowerLosses,
    Pauses,
    Partitions,
    LostMessages,
    DiskErrors,
    ClockChanges,
    ThreadSwitches,
}

/// <summary>Counts the faults that have struck a world.</summary>
internal sealed class FaultCounts
{
    private readonly long[] _counts = new long[Enum.GetValues<CountedFault>().Length];

    public void Add(CountedFault fault) => _counts[(int)fault]++;

    /// <summary>Counts the fault that a line of the trace reports, if the line's kind and numbers tell it.</summary>
    public void AddLine(TraceKind kind, long first, long second)
    {
        switch (kind)
        {
            case TraceKind.Pause:
                Add(CountedFault.Pauses);
                break;
            case TraceKind.Partition when first > 0:
            case TraceKind.CutOff when second == 0:
                Add(CountedFault.Partitions);
                break;
            case TraceKind.Lose:
                Add(CountedFault.LostMessages);
                break;
            // A rate with equal numbers sets a clock right.
            case TraceKind.Clock when first != second:
                Add(CountedFault.ClockChanges);
                break;
        }
    }

    /// <summary>The counts of all kinds, by their names in JSON.</summary>
    public OrderedDictionary<string, long> ByName() => new(Enum.GetValues<CountedFault>().Select(
        fault => KeyValuePair.Create(JsonNamingPolicy.CamelCase.ConvertName($"{fault}"), _counts[(int)fault])));
}
