using RaftKv.Platform;

namespace RaftKv.Sim.World;

// The same messages for a protocol that knows its peers by their names, and so can run on a real machine, too.
public sealed partial class SimNode : INode
{
    void INode.On<TMessage>(Func<string, TMessage, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        On<TMessage>((SimNode sender, TMessage message) => handler(sender.Name, message));
    }

    void INode.Send(string receiver, object message) => Send(Find(receiver), message);

    Task<IReadOnlyList<TReply>?> INode.AskAsync<TReply>(
        IEnumerable<string> servers, object request, int needed, TimeSpan timeout) =>
        AskAsync<TReply>(servers.Select(Find), request, needed, timeout);

    private SimNode Find(string name)
    {
        // Otherwise the test would pass with messages that no real network can carry.
        if (_fabric.Serialized is null)
            throw new InvalidOperationException(
                $"The messages of an {nameof(INode)} need a serializer. Call {nameof(SimWorld.SerializeWith)} of the "
                + "world with your JsonSerializerContext.");
        return _peers.FirstOrDefault(node => node.Name == name) ?? throw new ArgumentException(
            $"There is no host '{name}'. The hosts are {string.Join(", ", _peers)}.");
    }
}
