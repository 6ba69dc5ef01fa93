using RaftKv.Consensus;

namespace RaftKv.Sim.Checks;

/// <summary>The views of all nodes of a group. A node that joins later gets one when it is first seen.</summary>
internal sealed class NodeViews : List<NodeView>
{
    public NodeViews(int founders) => AddRange(Enumerable.Range(1, founders).Select(id => new NodeView(new(id))));

    public NodeView this[NodeId id]
    {
        get => this[PositionOf(id)];
        set => this[PositionOf(id)] = value;
    }

    private int PositionOf(NodeId id)
    {
        var usual = id.Value - 1;
        return usual < Count && this[usual].Id == id ? usual : Search(id);
    }

    /// <summary>A method of its own, because each call allocates the closure.</summary>
    private int Search(NodeId id)
    {
        var position = FindIndex(view => view.Id == id);
        if (position >= 0)
            return position;
        Add(new NodeView(id));
        return Count - 1;
    }
}
