using RaftKv.Platform;
using RaftKv.Rpc;
using RaftKv.Scheduling;

namespace RaftKv.Server;

/// <summary>
/// A node's place in the <see cref="MemoryBudget"/> of its process. It fits the options that the program has not set
/// to that budget. A node whose options bring an account has the heap for itself, and this class changes nothing.
/// </summary>
internal sealed class NodeBudget : IDisposable
{
    private readonly NodeLoop _loop;
    private readonly IReadOnlyCollection<IReplica> _replicas;
    private bool _hasJoined;
    private int _isTrimPosted;

    public NodeBudget(RaftNodeOptions options, NodePlatform platform, IReadOnlyCollection<IReplica> replicas)
    {
        _loop = platform.Loop;
        _replicas = replicas;
        var budget = platform.Memory as MemoryBudget;
        Account = options.Memory ?? new MemoryAccount(budget?.LimitBytes ?? 0) { Budget = budget };
    }

    public MemoryAccount Account { get; }

    /// <summary>Lowers the default for the buffers of connections.</summary>
    public RpcOptions Fit(RpcOptions rpc) => Account.Budget is null || rpc.HasMaxBufferedBytes
        ? rpc
        : rpc with { MaxBufferedBytes = Math.Min(rpc.MaxBufferedBytes, Account.ShareOf(MemoryUse.Connections)) };

    /// <summary>Gives a group that is about to start the defaults for its log.</summary>
    /// <param name="options">The options of the group.</param>
    /// <param name="hasOwner">Whether the replica runs for an <see cref="IReplicaOwner"/>.</param>
    public ReplicaOptions Fit(ReplicaOptions options, bool hasOwner)
    {
        if (Account.Budget is not { } budget)
            return options;
        if (!_hasJoined)
            budget.Add(new MemoryBudget.Tenant(Account, _loop, () => _replicas.Count, PostTrim));
        _hasJoined = true;

        var raft = options.Raft;
        if (!raft.HasMaxUncommittedBytes && !options.HasMaxLogBytes)
        {
            var uncommittedBytes = Account.Policy.LogOf(groups: 1).UncommittedBytes;
            raft = raft with { MaxUncommittedBytes = Math.Min(raft.MaxUncommittedBytes, uncommittedBytes) };
        }

        return options with { Raft = raft, Limit = new LogLimit(Account, options.NeededLogBytes, hasOwner) };
    }

    public void Dispose() => Account.Budget?.Remove(tenant => tenant.Account == Account);

    private void PostTrim()
    {
        if (Interlocked.Exchange(ref _isTrimPosted, 1) == 0)
            _loop.Post(_ => Trim(), null);
    }

    private void Trim()
    {
        Interlocked.Exchange(ref _isTrimPosted, 0);
        foreach (var replica in _replicas.ToArray())
            replica.TrimLog();
    }
}
