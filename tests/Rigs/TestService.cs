using RaftKv.Consensus;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Rigs;

/// <summary>Gives a test the commands of clients and the messages of other servers.</summary>
internal sealed class TestService(Action<KvCommand, RpcReply> onCommand) : IRpcService
{
    /// <summary>Registers the services for all groups.</summary>
    public static RpcServer On(
        RpcServer server, Action<KvCommand, RpcReply> onCommand, Action<Message>? onMessage = null)
    {
        server.Register(new Route(ServiceId.KeyValue, Route.AnyGroup), new TestService(onCommand));
        server.Register(new Route(ServiceId.Consensus, Route.AnyGroup), new ConsensusService(
            server.Self.Node,
            (GroupId _, in Message message, Hello _, IncarnationStamp _) =>
            {
                onMessage?.Invoke(message);
                return null;
            },
            static replica => replica));
        return server;
    }

    public void OnRequest(in Frame request, RpcReply reply)
    {
        if (!CommandCodec.TryRead(
            request.Body, KvLimits.Default.MaxTransactionOperations, out var command, out var problem))
        {
            reply.Send(new KvReply(KvStatus.Rejected, problem));
            return;
        }

        reply.IsRead = command.Request.IsReadOnly;
        onCommand(command, reply);
    }
}
