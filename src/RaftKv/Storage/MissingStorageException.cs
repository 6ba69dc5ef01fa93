using System.ComponentModel;

namespace RaftKv.Storage;

/// <summary>The directory has no data with which the node may start.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MissingStorageException : IOException
{
    /// <summary>The directory is empty, but the node was not told to found or join a cluster.</summary>
    public MissingStorageException()
        : base(
            "There is no data, but this node was not started as a new one. If its data is lost, it must not vote "
            + "again: remove it from the cluster and add it again with a new id.")
    {
    }

    internal MissingStorageException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception for a directory that shows an earlier life, and has no data.</summary>
    /// <param name="replace">How to replace a member, as whole sentences.</param>
    internal static MissingStorageException OfLostLog(
        string replace = "To replace it, remove it from the cluster and add it again with a new id.") => new(
        "A node has run in this directory, but its write-ahead log is missing. Does a job delete *.log? If the files "
        + "were moved, put them back. Files wal-*.keep have the log, unless 0.12.0 has written here since: rename them "
        + "to wal-*.log. Otherwise, if the other members have a leader, move the directory away, and replace this "
        + $"member. {replace} Without a leader, stop no member that still runs before you have tried `raftkv snapshot "
        + "save`. Then recover a member that has its data, or restore a backup into new directories.");
}
