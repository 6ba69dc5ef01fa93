using RaftKv.Consensus;
using RaftKv.Etcd.Protocol;
using RaftKv.Server;
using ServingStatus = RaftKv.Etcd.Protocol.HealthCheckResponse.Types.ServingStatus;

namespace RaftKv.Etcd.Calls;

/// <summary>The node's health check, as gRPC defines it for all servers and as etcd's pages show it.</summary>
internal sealed class HealthService(HealthProbe probe, Raft raft)
{
    public Method Check =>
        Method.SelfChecking("/grpc.health.v1.Health/Check", "", HealthCheckRequest.Parser, CheckAsync);

    public Dictionary<string, Func<string, Task<Page>>> Pages => new()
    {
        ["/health"] = async query => Json(await probe.HealthPageAsync(query)),
        ["/livez"] = async _ => Text(await probe.LiveAsync()),
        ["/readyz"] = async query => Text(await probe.ReadyPageAsync(query, Learner)),
    };

    /// <summary>As in etcd, a learner is not ready for clients.</summary>
    private HealthResult[] Learner => raft.Configuration.Find(raft.Id) is { Role: MemberRole.Learner }
        ? [new("non_learner", "this member is a learner; promote it")]
        : [];

    private static Page Json(HealthReport report) => new(Page.Json, report.ToJson(), report.HttpStatus);

    private static Page Text(HealthReport report) => new(Page.PlainText, report.ToText(), report.HttpStatus);

    private async ValueTask<HealthCheckResponse> CheckAsync(HealthCheckRequest request, Call call)
    {
        if (request.Service.Length > 0)
            throw new EtcdException(GrpcStatus.NotFound, "unknown service");
        var report = await probe.ReadyPageAsync(query: "");
        return new HealthCheckResponse { Status = report.IsHealthy ? ServingStatus.Serving : ServingStatus.NotServing };
    }
}
