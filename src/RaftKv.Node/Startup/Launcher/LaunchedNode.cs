namespace RaftKv.Node.Startup;

/// <summary>A node of a <see cref="LocalCluster"/>, with its latest process.</summary>
internal sealed record LaunchedNode(NodeOptions Options, NodeProcess Process)
{
    public int Id => Options.Id;

    public string Address => Options.Members[$"{Id}"];

    /// <summary>Whether a word of the user is this node's id, its address or its etcd endpoint.</summary>
    public bool HasName(string name) =>
        name == $"{Id}" || name == $"node{Id}" || name == Address || name == Options.Etcd()?.EndPoint.ToString();
}
