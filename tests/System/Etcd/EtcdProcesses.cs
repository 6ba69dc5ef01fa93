namespace RaftKv.Scenarios.Etcd;

/// <summary>
/// Names the tests that start processes with the etcd API. They run one at a time, beside those of
/// <see cref="Node.RealProcesses"/>: both mostly wait.
/// </summary>
internal static class EtcdProcesses;
