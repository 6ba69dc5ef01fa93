using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>Encodes the space on a disk, as a part of a server's status.</summary>
internal static class DiskSpaceCodec
{
    public static Protocol.DiskSpace? ToProtocol(DiskSpace? disk) => disk is null ? null : new()
    {
        FreeBytes = disk.FreeBytes,
        NeededBytes = disk.NeededBytes,
        ReclaimableBytes = disk.ReclaimableBytes,
    };

    public static DiskSpace? Read(Protocol.DiskSpace? message) =>
        message is null ? null : new(message.FreeBytes, message.NeededBytes, message.ReclaimableBytes);
}
