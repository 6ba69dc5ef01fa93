namespace RaftKv.KeyValue;

/// <summary>
/// Describes a record, so that it need not be read from the disk. The numbers are those of other records of the same
/// key; 0: none. They may have been dropped.
/// </summary>
internal struct HistoryLinks
{
    public long Previous;
    public long Next;

    /// <summary>An earlier record, see <see cref="KvHistory.FirstFrom"/>.</summary>
    public long Jump;

    /// <summary><see cref="Jump"/> leads 2^Rank - 1 records back.</summary>
    public byte Rank;

    /// <summary>The rank of the record at <see cref="Jump"/>, which is rarely in the processor's cache.</summary>
    public byte JumpRank;

    /// <summary>The difference to the revision of the block's first record.</summary>
    public ushort Revision;

    /// <summary>See <see cref="HistoryRecord.Form"/>.</summary>
    public byte Form;

    /// <summary>See <see cref="HistoryRecord.IsDelete"/>.</summary>
    public bool IsDelete;

    /// <summary>Whether this record's jump and the one after it are equally long.</summary>
    public readonly bool HasTwinJump => Rank == JumpRank;

    /// <summary>Lets the jump lead to the previous record.</summary>
    public void JumpTo(in HistoryLinks previous)
    {
        Jump = Previous;
        Rank = 1;
        JumpRank = previous.Rank;
    }

    /// <summary>Lets the jump lead over the previous record's jump and over its twin.</summary>
    public void JumpOver(in HistoryLinks twin)
    {
        Jump = twin.Jump;
        Rank = (byte)(twin.Rank + 1);
        JumpRank = twin.JumpRank;
    }
}
