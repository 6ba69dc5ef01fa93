using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>A member's process under loads.</summary>
internal abstract class LoadMember(SoakMember process) : IDisposable
{
    public SoakMember Process => process;

    public string Name => Process.Name;

    /// <summary>A connection that no load shares.</summary>
    public GrpcClient Client { get; } = new($"127.0.0.1:{process.Port}");

    /// <summary>The fault of the process; <see langword="null"/> if it has none.</summary>
    public virtual string? Fault => Process.ExitCode is { } code ? $"{Name} has ended with code {code}" : null;

    /// <summary>A busy machine must not look like a member that hangs. A call now waits 15 s for the cluster.</summary>
    protected static string[] TimeoutFlags => ["--election-timeout", "5000", "--heartbeat-interval", "250"];

    /// <summary>Starts the process. If it runs, it is killed first.</summary>
    public virtual void Start(IEnumerable<LoadMember> members, MemoryLimit limit) =>
        Process.Start(members.Select(member => member.Process), limit);

    public abstract Task WaitUntilReadyAsync();

    public async Task<bool> LeadsAsync((string Name, string Value)[] login)
    {
        var status = await ReadStatusAsync(login);
        return status.Leader == status.Header.MemberId;
    }

    /// <summary>Whether the member does hardly more than a put and a get while an action runs.</summary>
    public abstract Task<bool> RestsDuringAsync(Func<Task> action);

    /// <summary>Measures the memory of a member at rest.</summary>
    /// <returns>The figures, and what is wrong with them, if anything.</returns>
    public abstract Task<(string Figures, string? Fault)> CheckMemoryAsync();

    /// <summary>Whether the member has no more memory for clients than an idle one.</summary>
    public abstract Task<bool> HasFreedClientsAsync();

    /// <summary>The memory that RaftKv counts for the keys of this member.</summary>
    public abstract Task<long> ReadBytesOfKeysAsync();

    public virtual void Dispose()
    {
        Client.Dispose();
        Process.Dispose();
    }

    protected Task<StatusResponse> ReadStatusAsync(params (string Name, string Value)[] login) =>
        Client.CallAsync("/etcdserverpb.Maintenance/Status", new StatusRequest(), StatusResponse.Parser, login);
}
