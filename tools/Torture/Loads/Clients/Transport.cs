namespace RaftKv.Torture.Loads;

/// <summary>A way in which calls reach a member.</summary>
internal enum Transport
{
    Grpc,
    Json,

    /// <summary>A GET at the port of the etcd API.</summary>
    Page,

    /// <summary>The node's own protocol.</summary>
    Clerk,
}
