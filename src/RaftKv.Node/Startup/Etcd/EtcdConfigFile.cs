namespace RaftKv.Node.Startup;

/// <summary>Reads etcd's configuration file.</summary>
internal static class EtcdConfigFile
{
    /// <summary>The settings in a file.</summary>
    /// <exception cref="UsageException">Always.</exception>
    public static IEnumerable<(EtcdFlag Flag, string Value, string Origin)> Read(string file) =>
        throw new UsageException($"--config-file cannot be honoured. Give the settings of {file} as flags.");
}
