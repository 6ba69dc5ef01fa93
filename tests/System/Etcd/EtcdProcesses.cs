namespace RaftKv.SystemTests.Etcd;

/// <summary>
/// Names the tests that start processes with the etcd API. They run one at a time, beside those of
/// <see cref="Rigs.RealProcesses"/>: both mostly wait.
/// </summary>
internal static class EtcdProcesses;
