using RaftKv.Consensus;
using RaftKv.Sim.World;
using RaftKv.Wire;

namespace RaftKv.Rigs;

/// <summary>
/// The network of the MIT labs. A test can disconnect servers, lose and delay messages, and reorder answers.
/// </summary>
/// <remarks>
/// The labs call functions, and we send frames on connections. A lost frame does not break its connection. In the labs,
/// a call to a dead server takes up to 7 s. Here, a server may need 1.5 s to connect again.
/// </remarks>
internal sealed class LabNetwork
{
    private static readonly Ratio _loss = new(1, 10);
    private static readonly TimeSpan _longestDelay = TimeSpan.FromMilliseconds(26);
    private static readonly Ratio _reordered = new(600, 900);

    private readonly NetworkFabric _fabric;
    private readonly bool[] _connected;

    public LabNetwork(NetworkFabric fabric, int servers)
    {
        _fabric = fabric;
        _connected = [.. Enumerable.Repeat(true, servers)];
        _fabric.Rules.Add(Judge);
    }

    /// <summary>True to lose 10 % of the messages and to delay the others by 0 to 26 ms.</summary>
    public bool IsUnreliable { get; set; }

    /// <summary>True to delay two thirds of the answers by 0.2 to 2.2 s.</summary>
    public bool IsReordering { get; set; }

    public bool IsConnected(int server) => _connected[server];

    /// <summary>Connects a server with the other connected servers.</summary>
    public void Connect(int server) => Set(server, true);

    /// <summary>Cuts the server off from all other servers; clients still reach it.</summary>
    public void Disconnect(int server) => Set(server, false);

    /// <summary>Separates the given servers from the others.</summary>
    public void Partition(params ReadOnlySpan<int> side)
    {
        for (var one = 0; one < _connected.Length; one++)
        {
            for (var other = 0; other < one; other++)
                SetLinks(one, other, side.Contains(one) == side.Contains(other));
        }
    }

    /// <summary>Adds a rule that sees every message first.</summary>
    public void Intercept(NetworkRule rule) => _fabric.Rules.Insert(0, rule);

    /// <summary>The kind of the first frame in a Send.</summary>
    public static FrameKind KindOf(in Transmission sent) => (FrameKind)sent.Frames[4];

    /// <summary>The kind of the server message in a Send; null if there is none.</summary>
    public static MessageKind? MessageOf(in Transmission sent) =>
        KindOf(sent) == FrameKind.PeerMessage
        && MessageCodec.TryRead(sent.Frames[Frame.HeaderBytes..], out var message, out _) ? message.Kind : null;

    /// <summary>Removes all faults from all links.</summary>
    public void Heal()
    {
        (IsUnreliable, IsReordering) = (false, false);
        _fabric.Rules.Clear();
        foreach (var link in _fabric.Links)
            link.Conditions = new LinkConditions();
        Array.Fill(_connected, true);
        _fabric.Heal();
    }

    /// <summary>Takes the links between two hosts up or down.</summary>
    public void SetLinks(int one, int other, bool isUp)
    {
        _fabric.Link(one, other).IsUp = isUp;
        _fabric.Link(other, one).IsUp = isUp;
    }

    private void Set(int server, bool isConnected)
    {
        _connected[server] = isConnected;
        for (var other = 0; other < _connected.Length; other++)
        {
            if (other != server)
                SetLinks(server, other, isConnected && _connected[other]);
        }
    }

    private RuleAction Judge(in Transmission sent)
    {
        var kind = KindOf(sent);
        if (!(IsUnreliable || IsReordering) || kind is FrameKind.Hello or FrameKind.HelloReply)
            return RuleAction.Pass;
        var choose = _fabric.Link(sent.From, sent.To).Choose;
        if (IsUnreliable && choose.Chance("lab: lost", _loss))
            return RuleAction.Drop;
        var delay = IsUnreliable ? choose.Between("lab: delay", TimeSpan.Zero, _longestDelay) : TimeSpan.Zero;
        if (IsReordering && IsAnswer(sent) && choose.Chance("lab: reordered", _reordered))
        {
            var longest = choose.Between("lab: longest", TimeSpan.Zero, TimeSpan.FromSeconds(2));
            delay += TimeSpan.FromMilliseconds(200) + choose.Between("lab: late", TimeSpan.Zero, longest);
        }

        return RuleAction.DeliverAfter(delay);
    }

    private static bool IsAnswer(in Transmission sent) =>
        KindOf(sent) is FrameKind.Response or FrameKind.Rejection
        || (MessageOf(sent)?.ToString().EndsWith("Reply", StringComparison.Ordinal) ?? false);
}
