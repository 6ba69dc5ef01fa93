namespace RaftKv.KeyValue;

/// <summary>A client for which a member writes. The leader trusts that member to check the permissions.</summary>
internal interface IWriteCaller
{
    /// <summary>Whether the client has kept the permission for a write. The member asks before each attempt.</summary>
    bool MayStill(KvRequest write);
}
