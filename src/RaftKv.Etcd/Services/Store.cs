using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Etcd.Services;

/// <summary>
/// The store as this member serves it. A Clerk inside the node finds the leader for writes and retries them safely.
/// Reads and watches are answered from this member's own state.
/// </summary>
/// <param name="server">This member's server.</param>
/// <param name="clerk">The Clerk inside the node.</param>
/// <param name="platform">The node's platform.</param>
/// <param name="identity">The ids of the cluster and this member.</param>
/// <param name="address">This member's address in the cluster.</param>
/// <param name="state">Whether this member has a leader.</param>
internal sealed class Store(
    KvServer server, Clerk clerk, NodePlatform platform, ClusterIdentity identity, string address, MemberState state)
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(20);

    private readonly ReadOptions _stale = new() { Consistency = ReadConsistency.Stale, Servers = [address] };
    private readonly RequestBatches _batches = new(server, clerk, platform);

    /// <summary>The Clerk inside the node.</summary>
    public Clerk Clerk { get; } = clerk;

    /// <summary>The ids of the cluster and its members.</summary>
    public ClusterIdentity Identity { get; } = identity;

    /// <summary>Creates the header of a response.</summary>
    public ResponseHeader Header(long revision) => new()
    {
        ClusterId = Identity.Cluster,
        MemberId = Identity.Self,
        Revision = revision,
        // Any thread may read this number. It can only be older than the leader's, never wrong.
        RaftTerm = (ulong)server.Replica.Raft.Term.Value,
    };

    /// <summary>Reads the revision up to which this member has applied the log.</summary>
    public Task<long> RevisionAsync() => OnLoopAsync(server => Task.FromResult(server.StateMachine.Revision));

    /// <summary>Runs an action on the node's loop.</summary>
    public Task<T> OnLoopAsync<T>(Func<KvServer, Task<T>> action)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        platform.Loop.Post(_ => Begin(), null);
        return platform.Loop.IsStopped ? throw EtcdException.Stopped() : done.Task;

        async void Begin()
        {
            try
            {
                done.SetResult(await action(server));
            }
            catch (Exception failure)
            {
                done.SetException(failure);
            }
        }
    }

    /// <summary>Runs an action on the node's loop, without waiting for it.</summary>
    public void Post(Action action) => platform.Loop.Post(_ => action(), null);

    /// <summary>Reads this member's state on the loop, once it has history and no snapshot is replacing it.</summary>
    /// <exception cref="EtcdException">The node has stopped.</exception>
    public Task<T> ReadStateAsync<T>(Func<KvServer, T> read, CancellationToken cancellationToken) =>
        OnLoopAsync(async server =>
        {
            while ((await server.Replica.ReadStaleAsync()).Status != ReadStatus.Ready
                || !server.StateMachine.HasHistory)
            {
                if (server.Replica.IsStopped)
                    throw EtcdException.Stopped();
                await Task.Delay(_pause, platform.Time);
                cancellationToken.ThrowIfCancellationRequested();
            }

            try
            {
                return read(server);
            }
            catch (IOException fault)
            {
                // A value could not be read from the disk.
                server.Replica.Fail(fault);
                throw EtcdException.Stopped();
            }
        });

    /// <summary>Waits for the Clerk, and words its failure for etcd's clients.</summary>
    /// <exception cref="EtcdException">The cluster refused the request, or there was no leader in time.</exception>
    public async ValueTask<T> AskAsync<T>(ValueTask<T> answer, CancellationToken cancellationToken)
    {
        try
        {
            return await answer;
        }
        catch (ClerkException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
        catch (ClerkException failure)
        {
            throw Failures.Of(failure, state.HasLeader);
        }
        catch (ObjectDisposedException)
        {
            throw EtcdException.Stopped();
        }
    }

    /// <summary>Executes a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    /// <param name="isSerializable">Whether a read may show an earlier state.</param>
    /// <exception cref="EtcdException">See <see cref="AskAsync"/>.</exception>
    public ValueTask<KvResult> ExecuteAsync(
        KvRequest request, CancellationToken cancellationToken, bool isSerializable = false)
    {
        request = request with { IsOfEtcd = true };
        return AskAsync(
            isSerializable
                ? Clerk.ReadAsync(request, _stale, cancellationToken)
                : new ValueTask<KvResult>(_batches.ExecuteAsync(request, cancellationToken)),
            cancellationToken);
    }

    /// <summary>Runs a transaction that was made here, so it is known to be valid.</summary>
    public async ValueTask<TxnResponse> TransactAsync(TxnRequest request, CancellationToken cancellationToken)
    {
        var result = await ExecuteAsync(
            KvRequest.Transact(TransactionConversion.ToTransaction(request)), cancellationToken,
            TransactionConversion.IsSerializable(request));
        return TransactionConversion.ToResponse(request, result, Header(result.Revision));
    }
}
