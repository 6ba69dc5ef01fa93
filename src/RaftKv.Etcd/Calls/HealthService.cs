using RaftKv.Etcd.Protocol;
using RaftKv.Server;
using ServingStatus = RaftKv.Etcd.Protocol.HealthCheckResponse.Types.ServingStatus;

namespace RaftKv.Etcd.Calls;

/// <summary>The node's health check, as gRPC defines it for all servers.</summary>
internal sealed class HealthService(HealthProbe probe)
{
    public Method Check =>
        Method.SelfChecking("/grpc.health.v1.Health/Check", "", HealthCheckRequest.Parser, CheckAsync);

    private async ValueTask<HealthCheckResponse> CheckAsync(HealthCheckRequest request, Call call)
    {
        if (request.Service.Length > 0)
            throw new EtcdException(GrpcStatus.NotFound, "unknown service");
        var report = await probe.ReadyPageAsync(query: "");
        return new HealthCheckResponse { Status = report.IsHealthy ? ServingStatus.Serving : ServingStatus.NotServing };
    }
}
