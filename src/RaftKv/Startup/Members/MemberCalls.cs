using RaftKv.Client;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Server;

namespace RaftKv.Startup;

/// <summary>The calls of a member to the others, as their client. Each gives up after a few elections.</summary>
/// <remarks>
/// A connection may take longer than that to open, as behind a slow name server. So the Clerk of a call that has timed
/// out is kept, and goes on connecting. The next call to the same servers uses it. It stays while its calls succeed,
/// because otherwise two slow servers could answer in turns, and never in the same round.
/// </remarks>
/// <param name="platform">The member's platform.</param>
/// <param name="options">The member's options.</param>
internal sealed class MemberCalls(NodePlatform platform, KvServerOptions options) : IAsyncDisposable
{
    private const int MostKept = 32;

    /// <summary>
    /// The pause of a connection after a failure. It ends before a caller's next round. A call during it would fail at
    /// once, and so end a Clerk that is still connecting.
    /// </summary>
    private static readonly TimeSpan _backoff = TimeSpan.FromMilliseconds(20);

    // The oldest one comes first.
    private readonly List<(Target Target, Clerk Clerk)> _kept = [];

    private TimeSpan Timeout => options.Replica.Raft.MemberCallTimeout;

    /// <summary>Makes a call that any of some servers can answer.</summary>
    /// <param name="addresses">The servers to ask.</param>
    /// <param name="founding">The fingerprint that they must have; 0: any.</param>
    /// <param name="incarnation">The incarnation to which they must belong; 0: any.</param>
    /// <param name="call">The call.</param>
    public async Task<T> CallAsync<T>(
        IReadOnlyList<string> addresses, ulong founding, ulong incarnation, Func<Clerk, ValueTask<T>> call)
    {
        var target = new Target(string.Join(' ', addresses), founding, incarnation);
        var kept = TakeKept(target);
        var clerk = kept ?? CreateClerk(addresses, founding, incarnation);
        var began = platform.Time.GetTimestamp();
        Clerk? unneeded = clerk;
        try
        {
            var result = await call(clerk);
            if (kept is not null)
                unneeded = Keep(target, kept);
            return result;
        }
        catch (ClerkException) when (platform.Time.GetElapsedTime(began) > Timeout / 2)
        {
            unneeded = Keep(target, clerk);
            throw;
        }
        finally
        {
            if (unneeded is not null)
                await unneeded.DisposeAsync();
        }
    }

    /// <summary>Asks servers for their status, all at once.</summary>
    public async Task<ServerAnswer[]> AskAsync(
        IReadOnlyList<string> addresses, ulong founding = 0, ulong incarnation = 0)
    {
        var answers = new List<ServerAnswer>();
        foreach (var asked in addresses.Select(address => AskOneAsync(address, founding, incarnation)).ToArray())
            answers.Add(await asked);
        return [.. answers];
    }

    /// <summary>Asks a server for its status. Each gets its own Clerk, which believes in only one cluster.</summary>
    public async Task<ServerAnswer> AskOneAsync(
        string address, ulong founding = 0, ulong incarnation = 0, CancellationToken cancellationToken = default)
    {
        try
        {
            var status = await CallAsync(
                [address], founding, incarnation, clerk => clerk.GetStatusAsync(address, cancellationToken));
            return new ServerAnswer(address, status, null);
        }
        catch (ClerkException failure)
        {
            return new ServerAnswer(address, null, failure);
        }
    }

    /// <summary>Closes the kept Clerks. Call it when no call is running.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var (_, clerk) in _kept)
            await clerk.DisposeAsync();
        _kept.Clear();
    }

    private Clerk? TakeKept(Target target)
    {
        var position = _kept.FindIndex(kept => kept.Target == target);
        return position < 0 ? null : TakeAt(position);
    }

    /// <returns>The Clerk that has to make room; <see langword="null"/> if none has.</returns>
    private Clerk? Keep(Target target, Clerk clerk)
    {
        _kept.Add((target, clerk));
        return _kept.Count > MostKept ? TakeAt(0) : null;
    }

    private Clerk TakeAt(int position)
    {
        var clerk = _kept[position].Clerk;
        _kept.RemoveAt(position);
        return clerk;
    }

    private Clerk CreateClerk(IReadOnlyList<string> addresses, ulong founding, ulong incarnation) => new(
        platform,
        new ClerkOptions
        {
            ClusterId = options.ClusterId,
            Endpoints = [.. addresses],
            IsInMember = true,
            Founding = () => founding,
            Incarnation = () => incarnation,
            OperationTimeout = Timeout,
            MaxBackoff = TimeSpan.FromMilliseconds(100),
            Rpc = new() { MinBackoff = _backoff, MaxBackoff = _backoff },
        }.ForOneCall(Timeout));

    private readonly record struct Target(string Addresses, ulong Founding, ulong Incarnation);
}
