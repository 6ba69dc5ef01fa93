namespace RaftKv.KeyValue;

/// <summary>What limits the growth of a store. The numbers are part of the protocol.</summary>
public enum KvResource
{
    /// <summary>The size that the settings of a node allow.</summary>
    Quota = 1,

    /// <summary>The part of a node's heap that is for the store.</summary>
    Memory = 2,

    /// <summary>The disk of a node, which must also hold its next snapshot.</summary>
    Disk = 3,
}
