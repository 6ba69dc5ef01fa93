using System.Net;
using System.Net.Sockets;
using RaftKv.Consensus;
using RaftKv.Fuzz;
using RaftKv.Fuzz.Targets;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Wire;

namespace RaftKv.Torture.Faults;

/// <summary>Strangers: floods of connections, frames that never end, clients that never read, hostile bytes.</summary>
internal sealed class ConnectionFaults(TestedCluster cluster, EventLog log) : IFault
{
    private static readonly byte[] _hello = Seal(FrameKind.Hello, AllTargets.Find("hello").Samples[0]);

    public async Task InjectAsync(Random random)
    {
        var nodes = cluster.Nodes;
        var node = nodes[random.Next(nodes.Count)];
        var time = TimeSpan.FromSeconds(1 + (4 * random.NextDouble()));
        switch (random.Next(5))
        {
            case 0:
                var count = random.Next(100, 1500);
                Tell("flood", node, $"{count} connections that say nothing");
                await HoldAsync(node, count, [], time);
                break;
            case 1:
                Tell("endless frame", node, "100 connections with half a frame of 15 MB");
                await HoldAsync(node, 100, [.. _hello, .. Seal(FrameKind.Request, new byte[15 << 20])[..^1]], time);
                break;
            case 2:
                Tell("silent reader", node, "20 clients that scan everything 500 times and read no answer");
                await HoldAsync(node, 20, [.. _hello, .. Scans(500)], time);
                break;
            case 3:
                using (var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp))
                {
                    silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
                    silent.Listen();
                    Tell("absent members", node, "9000 requests to add a node that accepts connections and is silent");
                    await HoldAsync(node, 9, [.. _hello, .. Additions(1000, $"{silent.LocalEndPoint}")], time);
                }

                break;
            default:
                Tell("hostile bytes", node, "1000 connections with hostile bytes");
                for (var i = 0; i < 1000; i += 50)
                    await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => HostileBytes(random))
                        .ToArray().Select(bytes => SendAsync(node, bytes, TimeSpan.Zero)));
                break;
        }
    }

    private static Task HoldAsync(TestedNode node, int connections, byte[] bytes, TimeSpan time) =>
        Task.WhenAll(Enumerable.Range(0, connections).Select(_ => SendAsync(node, bytes, time)));

    /// <summary>Sends without ever reading, and keeps the connection open for a while.</summary>
    private static async Task SendAsync(TestedNode node, byte[] bytes, TimeSpan time)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var patience = new CancellationTokenSource(time + TimeSpan.FromSeconds(2));
        try
        {
            var address = HostPort.ParseRemote(node.Address);
            await socket.ConnectAsync(address.Host, address.Port, patience.Token);
            await socket.SendAsync(bytes, patience.Token);
            await Task.Delay(time, patience.Token);
        }
        catch (Exception exception) when (exception is SocketException or OperationCanceledException)
        {
            // The node may refuse, close or be down.
        }
    }

    private static byte[] HostileBytes(Random random)
    {
        var (name, kind) = random.Next(4) switch
        {
            0 => ("hello", FrameKind.Hello),
            1 => ("command", FrameKind.Request),
            2 => ("message", FrameKind.PeerMessage),
            _ => ("frames", default),
        };
        var input = new Fuzzer(AllTargets.Find(name), random.Next()).Next();
        return kind switch
        {
            default(FrameKind) => [.. _hello, .. input],
            FrameKind.Hello => Seal(kind, input),
            _ => [.. _hello, .. Seal(kind, input)],
        };
    }

    private static byte[] Scans(int count)
    {
        var scan = new KvCommand(KvRequest.Scan(new KvScan()), new(1), new(1), new(1))
        {
            Consistency = ReadConsistency.Stale,
        };
        var requests = new MemoryStream();
        for (var i = 1; i <= count; i++)
        {
            CommandCodec.TryWrite(new FrameWriter(), (ulong)i, scan, out var frame, out _);
            requests.Write(frame);
        }

        return requests.ToArray();
    }

    private static byte[] Additions(int count, string address)
    {
        var addition = new MembershipRequest([new(MemberChangeKind.AddLearner, new(900), address)], WhenSettled: false);
        return [.. Enumerable.Range(1, count).SelectMany(
            i => AdministrationCodec.Write(new FrameWriter(), (ulong)i, addition).ToArray())];
    }

    private static byte[] Seal(FrameKind kind, byte[] body) => FrameTarget.Seal(
        kind, 1, body, new Route(kind == FrameKind.Request ? ServiceId.KeyValue : ServiceId.Consensus, default));

    private void Tell(string kind, TestedNode node, string what)
    {
        log.Count(kind);
        log.Say($"n{node.Id}", $"gets {what}");
    }
}
