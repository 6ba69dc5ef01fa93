namespace RaftKv.Fuzz.Targets;

/// <summary>Everything in RaftKv that decodes bytes from outside.</summary>
internal static class AllTargets
{
    private static readonly Dictionary<string, Func<Target>> _targets = new(StringComparer.Ordinal)
    {
        ["frames"] = () => new FrameTarget(),
        ["hello"] = WireTargets.Hello,
        ["hello-reply"] = WireTargets.HelloReply,
        ["command"] = WireTargets.Command,
        ["administration"] = WireTargets.Administration,
        ["message"] = WireTargets.Message,
        ["reply"] = WireTargets.Reply,
        ["rejection"] = WireTargets.Rejection,
        ["progress"] = WireTargets.Progress,
        ["entry"] = StateTargets.Entry,
        ["configuration"] = StateTargets.Configuration,
        ["state"] = KvSnapshotTarget.State,
        ["changes"] = KvSnapshotTarget.Changes,
        ["etcd-snapshot"] = () => new EtcdSnapshotTarget(),
        ["storage"] = () => new StorageTarget(),
        ["server"] = () => new ServerTarget(),
        ["options"] = () => new OptionsTarget(),
    };

    /// <summary>Their names.</summary>
    public static IReadOnlyCollection<string> Names => _targets.Keys;

    /// <summary>The target of this name.</summary>
    public static Target Find(string name) => _targets[name]();
}
