using RaftKv.Linearizability.Search;

namespace RaftKv.Linearizability.DataTypes;

/// <summary>
/// Which operations of a part must take effect before which others. The first nodes are the operations. Each return has
/// a node as well, so that real time needs three edges for an operation, and not one for each pair.
/// </summary>
internal sealed class OrderGraph
{
    private const int None = -1;
    private readonly Part _part;
    private readonly int[] _seenBy;
    private readonly List<int> _lastEdge = [];
    private readonly List<(int From, int To, int Witness, int Previous)> _edges = [];

    /// <param name="part">The part.</param>
    /// <param name="seenBy">For each operation, one that shows that it took effect, or -1.</param>
    public OrderGraph(Part part, int[] seenBy)
    {
        (_part, _seenBy) = (part, seenBy);
        _lastEdge.AddRange(Enumerable.Repeat(None, part.Count));
        var now = AddNode();
        foreach (var at in part.Events.Where(at => TakesEffect(at < 0 ? ~at : at)))
        {
            if (at >= 0)
            {
                AddEdge(now, at);
                continue;
            }

            AddEdge(now, now = AddNode());
            AddEdge(~at, now);
        }
    }

    public bool TakesEffect(int operation) => !_part.IsUnknown(operation) || _seenBy[operation] != None;

    public int AddNode()
    {
        _lastEdge.Add(None);
        return _lastEdge.Count - 1;
    }

    /// <summary>Adds an edge. The witness is an operation whose answer proves it, or -1.</summary>
    public void AddEdge(int from, int to, int witness = None)
    {
        _edges.Add((from, to, witness, _lastEdge[from]));
        _lastEdge[from] = _edges.Count - 1;
    }

    /// <summary>Finds an order that follows all edges, or the operations of a short cycle.</summary>
    public Decision Decide()
    {
        var waitsFor = new int[_lastEdge.Count];
        foreach (var edge in _edges)
            waitsFor[edge.To]++;
        List<int> order = [.. Enumerable.Range(0, waitsFor.Length).Where(node => waitsFor[node] == 0)];
        for (var i = 0; i < order.Count; i++)
        {
            for (var edge = _lastEdge[order[i]]; edge != None; edge = _edges[edge].Previous)
            {
                if (--waitsFor[_edges[edge].To] == 0)
                    order.Add(_edges[edge].To);
            }
        }

        return order.Count == waitsFor.Length
            ? new(Verdict.Linearizable, order.FindAll(node => node < _part.Count && TakesEffect(node)))
            : Decision.Illegal(ShortestCycle(NodeOnCycle(waitsFor)));
    }

    // Each node that still waits has a predecessor that still waits, so the way back ends in a cycle.
    private int NodeOnCycle(int[] waitsFor)
    {
        var (predecessor, isVisited) = (new int[waitsFor.Length], new bool[waitsFor.Length]);
        foreach (var edge in _edges.Where(edge => waitsFor[edge.From] > 0))
            predecessor[edge.To] = edge.From;
        var node = Array.FindIndex(waitsFor, count => count > 0);
        for (; !isVisited[node]; node = predecessor[node])
            isVisited[node] = true;
        return node;
    }

    /// <summary>The operations and witnesses of the cycle through a node that has the fewest operations.</summary>
    private IEnumerable<int> ShortestCycle(int start)
    {
        var reachedBy = new int[_lastEdge.Count];
        Array.Fill(reachedBy, None);
        var queue = new PriorityQueue<int, int>([(start, 0)]);
        while (reachedBy[start] == None && queue.TryDequeue(out var from, out var length))
        {
            for (var edge = _lastEdge[from]; edge != None; edge = _edges[edge].Previous)
            {
                var to = _edges[edge].To;
                if (reachedBy[to] != None)
                    continue;
                reachedBy[to] = edge;
                queue.Enqueue(to, length + (to < _part.Count ? 1 : 0));
            }
        }

        var node = start;
        do
        {
            if (node < _part.Count)
                yield return _part.IsUnknown(node) ? _seenBy[node] : node;
            yield return _edges[reachedBy[node]].Witness;
            node = _edges[reachedBy[node]].From;
        }
        while (node != start);
    }
}
