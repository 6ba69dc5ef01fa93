using Google.Protobuf;
using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Wire;
using Protocol = RaftKv.Wire.Protocol;

namespace RaftKv.Sim.Faults;

/// <summary>Builds frames without the checks of a Clerk or a server.</summary>
internal static class RawFrames
{
    public static byte[] Greeting(Action<Protocol.Hello> change)
    {
        var hello = new Protocol.Hello
        {
            NewestVersion = (uint)ProtocolVersions.Supported.Newest,
            OldestVersion = (uint)ProtocolVersions.Supported.Oldest,
            ClusterId = SimCluster.ClusterId,
        };
        change(hello);
        return Framed(FrameKind.Hello, default, hello);
    }

    public static byte[] Command(Protocol.Command command) => Framed(FrameKind.Request, ServiceId.KeyValue, command);

    public static byte[] Framed(FrameKind kind, ServiceId service, IMessage body) =>
        Framed(kind, service, body.ToByteArray());

    public static byte[] Framed(FrameKind kind, ServiceId service, byte[] body)
    {
        byte[] frame = [.. new byte[Frame.HeaderBytes], .. body];
        Frame.Seal(frame, kind, new Route(service, GroupId.First), kind == FrameKind.Request ? 1UL : 0);
        return frame;
    }
}
