using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>The number of a service of a node, such as the key-value store. Numbers below 64 are reserved.</summary>
public readonly record struct ServiceId(ushort Value)
{
    /// <summary>The first number for services of other programs.</summary>
    public const ushort FirstFree = 64;

    /// <summary>Messages of the consensus core. Only servers may send them.</summary>
    internal static ServiceId Consensus => new(1);

    /// <summary>Status, membership and transfers of leadership.</summary>
    internal static ServiceId Administration => new(2);

    /// <summary>The key-value store.</summary>
    internal static ServiceId KeyValue => new(3);

    /// <summary>Empty messages by which a node tells its leaders that its heap is full.</summary>
    internal static ServiceId FullHeap => new(8);

    /// <summary>The leader of a sharded store's controller tells the other nodes who its members are.</summary>
    internal static ServiceId ControllerMembers => new(12);

    /// <summary>Nodes exchange their limits and the sizes of their shards.</summary>
    internal static ServiceId ShardLoads => new(14);

    /// <summary>Takes each <see cref="ArrivalReport"/>.</summary>
    internal static ServiceId Arrivals => new(9);

    /// <summary>Takes each <see cref="DiskReport"/>.</summary>
    internal static ServiceId Reports => new(13);

    /// <summary>Takes each <see cref="CommandMessage"/>.</summary>
    internal static ServiceId Commands => new(15);

    /// <summary>Takes each <see cref="HeapReport"/>.</summary>
    internal static ServiceId HeapReports => new(16);
}

/// <summary>The receiver of a frame within a node.</summary>
/// <param name="Service">The service.</param>
/// <param name="Group">The group.</param>
internal readonly record struct Route(ServiceId Service, GroupId Group)
{
    /// <summary>Stands for all groups when a service is registered.</summary>
    public static GroupId AnyGroup => new(-1);
}
