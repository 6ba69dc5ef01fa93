using System.ComponentModel;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>The outcome of a read. Each value means the <see cref="ReadStatus"/> of the same name.</summary>
[Obsolete("Use ReadStatus."), EditorBrowsable(EditorBrowsableState.Never)]
public enum ReadEnd : byte
{
    /// <inheritdoc cref="ReadStatus.Ready"/>
    Ready = ReadStatus.Ready,

    /// <inheritdoc cref="ReadStatus.NoLeader"/>
    NoLeader = ReadStatus.NoLeader,

    /// <inheritdoc cref="ReadStatus.Busy"/>
    Busy = ReadStatus.Busy,
}

public readonly partial record struct ReadOutcome
{
    /// <summary>Creates an outcome from a <see cref="ReadEnd"/>.</summary>
    [Obsolete("Pass a ReadStatus."), EditorBrowsable(EditorBrowsableState.Never), OverloadResolutionPriority(-1)]
    public ReadOutcome(ReadEnd End, NodeId Leader)
        : this((ReadStatus)End, Leader)
    {
    }

    /// <summary>The <see cref="Status"/> as a <see cref="ReadEnd"/>.</summary>
    [Obsolete("Use Status."), EditorBrowsable(EditorBrowsableState.Never)]
    public ReadEnd End { get => (ReadEnd)Status; init => Status = (ReadStatus)value; }

    /// <summary>Keeps the obsolete property out of the text.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(CultureInfo.InvariantCulture, $"Status = {Status}, Leader = {Leader}");
        return true;
    }
}
