using System.Buffers.Binary;
using RaftKv.Consensus;
using RaftKv.Wire;

namespace RaftKv.Server;

/// <summary>
/// The entries that propose an incarnation, in the log of a node's first group. Such an entry is a
/// <see cref="EntryKind.NoOp"/> with the id as its data.
/// </summary>
internal sealed class IncarnationProposals(Raft raft)
{
    // The entries up to this one propose nothing.
    private LogIndex _searched;
    private Term _searchedTerm;

    /// <summary>The data of an entry that proposes an incarnation.</summary>
    public static byte[] Encode(ulong id)
    {
        var data = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(data, id);
        return data;
    }

    /// <summary>The incarnation that an entry proposes; 0: none.</summary>
    public static ulong IncarnationIn(in LogEntry entry) =>
        entry is { Kind: EntryKind.NoOp, Data.Length: sizeof(ulong) }
            ? IncarnationStamp.IdFrom(BinaryPrimitives.ReadUInt64LittleEndian(entry.Data.Span))
            : 0;

    /// <summary>The first proposal in the log. Its incarnation is 0 if there is none.</summary>
    public (ulong Incarnation, LogIndex Index) Find()
    {
        var log = raft.Log;
        var index = log.Contains(_searched, _searchedTerm) ? _searched.Next : log.FirstIndex;
        for (; index <= log.LastIndex; index = index.Next)
        {
            var id = IncarnationIn(log[index]);
            if (id != 0)
                return (id, index);
            _searched = index;
            _searchedTerm = log[index].Term;
        }

        return default;
    }

    /// <summary>Whether a leader's message names an entry that this log has, at an index or after it.</summary>
    public bool MatchesFrom(LogIndex first, in Message message)
    {
        if (message.Kind == MessageKind.InstallSnapshot)
            return Has(message.InstallSnapshot.Snapshot.Index, message.InstallSnapshot.Snapshot.Term);
        if (message.Kind != MessageKind.AppendEntries)
            return false;
        foreach (ref readonly var entry in message.AppendEntries.Entries.Span)
        {
            if (Has(entry.Index, entry.Term))
                return true;
        }

        return Has(message.AppendEntries.PrevIndex, message.AppendEntries.PrevTerm);

        bool Has(LogIndex index, Term term) => index >= first && raft.Log.Contains(index, term);
    }
}
