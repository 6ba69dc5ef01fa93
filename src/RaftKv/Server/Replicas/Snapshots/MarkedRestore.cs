using RaftKv.Consensus;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Marks each error of a state machine's restore as a <see cref="StateMachineFault"/>.</summary>
internal sealed class MarkedRestore(ISnapshotRestore state) : ISnapshotRestore
{
    public void Read(ReadOnlySpan<byte> bytes)
    {
        try
        {
            state.Read(bytes);
        }
        catch (IOException failure)
        {
            StateMachineFault.Mark(failure);
            throw;
        }
    }

    public void BeginChanges() => Run(state.BeginChanges);

    public void Complete() => Run(state.Complete);

    private static void Run(Action step)
    {
        try
        {
            step();
        }
        catch (IOException failure)
        {
            StateMachineFault.Mark(failure);
            throw;
        }
    }
}
