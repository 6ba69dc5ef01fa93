using RaftKv.Classes;
using RaftKv.Classes.Json;

namespace RaftKv.Sim.Checks;

/// <summary>Finds a state whose snapshot is far larger than its objects, because they share long values.</summary>
internal sealed class SnapshotBloat
{
    private const int LeastSnapshotBytes = 1024;

    /// <summary>A value that a few indexes share is no danger.</summary>
    private const int LeastFactor = 5;

    /// <summary>The warning for the first such state; null if there was none.</summary>
    public string? Warning { get; private set; }

    public void Check(ClassInstance instance, int snapshotBytes)
    {
        if (Warning is not null || snapshotBytes < LeastSnapshotBytes || instance.Class.HasOwnSerializer)
            return;
        var repeated = GraphWriter.FindRepeated(instance.Value, instance.Class.Type, instance.Rules.State.Format!);
        var factor = snapshotBytes / (snapshotBytes - repeated.Bytes);
        if (factor < LeastFactor)
            return;
        Warning = $"a snapshot of {instance.Class.Name} is {factor} times as large as its data, because it stores a "
            + $"shared value again for each object, in the field {repeated.Field}. Let the objects hold a key of that "
            + "value, or keep it in a class that is no record.";
    }
}
