namespace RaftKv.Server;

/// <summary>The settings and commands that the messages about lost or damaged data name.</summary>
/// <param name="Directory">The setting for the data directory.</param>
/// <param name="Founders">The settings that all founders must share.</param>
/// <param name="Replace">How to replace a member, as whole sentences.</param>
/// <param name="Recover">How to recover from one member, as a verb phrase.</param>
internal sealed record MemberAdvice(string Directory, string Founders, string Replace, string Recover)
{
    public static MemberAdvice ForEtcd { get; } = new(
        "--data-dir", "--initial-cluster or --initial-cluster-token",
        "To replace it, first stop it, so that nothing restarts it with these flags: under kubeadm, move its manifest "
        + "away. Then run `etcdctl member remove` and `etcdctl member add`, and start it with the variables that this "
        + "prints.",
        "run `raftkv recover`");

    public static MemberAdvice ForServe { get; } = new(
        "DataDirectory", "value of Members",
        "To replace it, run `raftkv client member remove`, start it with a new id and `serve --join`, and run "
        + "`raftkv client member add`.",
        "run `raftkv recover`");

    /// <summary>A node that is only added as a member gets no shard.</summary>
    public static MemberAdvice ForShards { get; } = ForServe with
    {
        Replace = "To replace it, start it with a new id and `serve --join`, and run `raftkv client shards replace`.",
    };

    public static MemberAdvice ForProgram { get; } = new(
        "the directory", "first configuration",
        "To replace it, remove it from the members, start it with a new id and FirstStart.Joins, and add it.",
        "use ClusterRecovery");

    public static MemberAdvice ForClass { get; } = new(
        "DataDirectory", "value of Members or Start",
        "To replace it, run `raftkv client member remove`, start it again, and run the command that it logs.",
        "use Start=RecoverWithDataLoss");
}
