namespace RaftKv.Wire;

/// <summary>
/// A range of protocol versions. A version covers all formats on the network: frames, requests, replies and messages
/// between servers. Raise <see cref="Supported"/> with every change that older versions cannot read.
/// </summary>
internal readonly record struct ProtocolVersions(int Oldest, int Newest)
{
    /// <summary>The first version whose servers can apply the commands of a store with history.</summary>
    public const int WithHistory = 2;

    /// <summary>The first version whose servers accept traced requests.</summary>
    public const int WithTraces = 3;

    /// <summary>The first version whose commands have the state of a trace. The log does not record it.</summary>
    public const int WithTraceState = 10;

    /// <summary>The first version whose servers know the limits and the rules of etcd's requests.</summary>
    public const int WithEtcdRules = 4;

    /// <summary>The first version in which a leader can declare that it takes no lease.</summary>
    public const int WithFastFailover = 4;

    /// <summary>The first version whose servers can read the notes of members.</summary>
    public const int WithNotes = 4;

    /// <summary>No server of an older version keeps an incarnation. Whether a newer one does, its stamp says.</summary>
    public const int WithIncarnations = 4;

    /// <summary>The first version whose servers can apply the commands of version 7.</summary>
    public const int WithAllKeys = 5;

    /// <summary>The first version whose servers read the optional parts of commands and snapshots.</summary>
    public const int WithParts = 6;

    /// <summary>The first version whose nodes drop their state before they restore a snapshot.</summary>
    public const int WithOneState = 6;

    /// <summary>The first version whose servers check and convert the arguments of a class's timers.</summary>
    public const int WithCheckedTimers = 7;

    /// <summary>The first version whose servers know <see cref="KeyValue.CommandParts.HidesOwnWrites"/>.</summary>
    public const int WithHiddenWrites = 7;

    /// <summary>The first version whose servers renew several leases with one command.</summary>
    public const int WithSharedRenewals = 7;

    /// <summary>
    /// The first version that reports the progress of slow requests and messages. It changes nothing that is stored, so
    /// the log does not record it.
    /// </summary>
    public const int WithProgress = 8;

    /// <summary>The first version whose voters state their promises for a lease. The log does not record it.</summary>
    public const int WithPromises = 9;

    /// <summary>The first version whose learners say what they have yet to apply. The log does not record it.</summary>
    public const int WithApplyBacklog = 10;

    /// <summary>The first version with a <see cref="DiskReport"/>. The log does not record it.</summary>
    public const int WithReports = 10;

    /// <summary>The first version with a <see cref="CommandMessage"/>. The log does not record it.</summary>
    public const int WithForwarding = 11;

    /// <summary>The versions that this code supports.</summary>
    public static ProtocolVersions Supported { get; } = new(1, WithForwarding);

    /// <summary>The highest version that both sides support; <see langword="null"/> if there is none.</summary>
    public int? CommonWith(ProtocolVersions other)
    {
        var newest = Math.Min(Newest, other.Newest);
        return newest >= Math.Max(Oldest, other.Oldest) ? newest : null;
    }

    /// <inheritdoc/>
    public override string ToString() => Oldest == Newest ? $"{Newest}" : $"{Oldest} to {Newest}";
}
