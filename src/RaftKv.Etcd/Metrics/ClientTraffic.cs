using System.Diagnostics.Metrics;

namespace RaftKv.Etcd.Metrics;

/// <summary>Counts the bytes of the clients' messages, in gRPC and JSON. Any thread may use it.</summary>
internal sealed class ClientTraffic
{
    private long _received;
    private long _sent;

    public ClientTraffic(Meter meter)
    {
        meter.CreateObservableCounter(
            "etcd_network_client_grpc_received_bytes_total", () => Interlocked.Read(ref _received),
            description: "Bytes of the requests of the etcd API.");
        meter.CreateObservableCounter(
            "etcd_network_client_grpc_sent_bytes_total", () => Interlocked.Read(ref _sent),
            description: "Bytes of the responses of the etcd API.");
    }

    public void AddReceived(long bytes) => Interlocked.Add(ref _received, bytes);

    public void AddSent(long bytes) => Interlocked.Add(ref _sent, bytes);
}
