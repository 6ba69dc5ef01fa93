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
        for (var position = 0; position < Count; position++)
        {
            if (this[position].Id == id)
                return position;
        }

        Add(new NodeView(id));
        return Count - 1;
    }
}
