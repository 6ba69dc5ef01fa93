using System.Buffers;
using RaftKv.Consensus;

namespace RaftKv.Scheduling;

/// <summary>A cut that lets the loop go on while it waits for its next piece.</summary>
internal interface IPausingCut
{
    /// <summary>Like <see cref="ISnapshotCut.WriteNext"/>, but it may write nothing instead of blocking.</summary>
    bool WriteAvailable(IBufferWriter<byte> writer);

    /// <summary>Completes when there is something to write. Await it after each piece.</summary>
    Task WaitAsync();
}
