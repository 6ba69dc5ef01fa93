using Medallion.Threading;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.DistributedLock;
using RaftKv.Extensions;
using RaftKv.KeyValue;

namespace RaftKv.SystemTests.Extensions;

/// <summary>One use of the client's packages.</summary>
internal delegate Task EntryPoint(UserProgram program, CancellationToken token);

/// <summary>The rows of <see cref="AnyHostTests"/>. Methods that differ only in their request share one.</summary>
internal static class EntryPoints
{
    /// <summary>It calls the user's function in the caller's context, so that context must not be blocked.</summary>
    public const string Update = "update";

    /// <summary>The prefix of the rows that have no spans.</summary>
    public const string Administration = "administration";

    private static readonly DistributedCacheEntryOptions _sliding = new() { SlidingExpiration = TimeSpan.FromHours(1) };

    public static Dictionary<string, EntryPoint> All { get; } = new()
    {
        ["get"] = (program, token) => program.Clerk.GetStringAsync("key", token).AsTask(),
        ["put"] = (program, token) => program.Clerk.PutAsync("key", "value", token).AsTask(),
        ["execute"] = (program, token) => program.Clerk.ExecuteAsync(KvRequest.Delete("key"), token).AsTask(),
        [Update] = (program, token) => program.Clerk.UpdateStringAsync(NewName(), _ => "new", token).AsTask(),
        ["watch"] = (program, token) => WatchAsync(program.Clerk, token),
        ["lease"] = (program, token) => ReleaseAsync(program.Clerk.HoldLeaseAsync(UserProgram.LockTime, token)),
        ["lock"] = (program, token) => ReleaseAsync(program.Clerk.LockAsync(NewName(), UserProgram.LockTime, token)),
        ["provider's lock"] = (program, token) => ReleaseAsync(NewLock(program).AcquireAsync(null, token)),
        ["provider's lock, blocking"] = Blocking((program, token) => NewLock(program).Acquire(null, token).Dispose()),
        ["cache set"] = (program, token) => program.Cache.SetAsync("entry", [1], _sliding, token),
        ["cache get"] = (program, token) => program.Cache.GetAsync("entry", token),
        ["cache remove"] = (program, token) => program.Cache.RemoveAsync("other", token),
        ["cache, blocking"] = Blocking((program, _) => program.Cache.Set("entry", [1], _sliding)),
        ["settings"] = Blocking((program, _) => LoadSettings(program.Options)),
        ["health"] = CheckHealthAsync,
        ["class command"] = (program, token) => TallyOf(program).CallAsync(t => t.Add(), token),
        ["class stale query"] = (program, token) => TallyOf(program).QueryStaleAsync(t => t.IsUsed(), token),
        ["class wait"] = (program, token) => TallyOf(program).WaitUntilAsync(t => t.IsUsed(), token),
        [$"{Administration}: members"] = (program, token) => program.Clerk.GetMembersAsync(token).AsTask(),
        [$"{Administration}: status"] = (program, token) =>
            program.Clerk.GetStatusAsync(program.Options.Endpoints[0], token).AsTask(),
    };

    private static string NewName() => $"{Guid.NewGuid()}";

    private static IDistributedLock NewLock(UserProgram program) =>
        new RaftKvLockProvider(program.Clerk, time: UserProgram.LockTime).CreateLock(NewName());

    private static ReplicatedClient<ClassStore.Tally> TallyOf(UserProgram program) => new(program.Clerk);

    private static EntryPoint Blocking(Action<UserProgram, CancellationToken> call) => (program, token) =>
    {
        call(program, token);
        return Task.CompletedTask;
    };

    /// <summary>Makes the second call in the same context as the first, but without a post to that context.</summary>
    private static async Task ThenAsync<T>(ValueTask<T> first, Func<T, Task> second)
    {
        var context = SynchronizationContext.Current;
        var result = await first.ConfigureAwait(false);
        SynchronizationContext.SetSynchronizationContext(context);
        await second(result).ConfigureAwait(false);
    }

    private static Task ReleaseAsync<T>(ValueTask<T> taking)
        where T : IAsyncDisposable => ThenAsync(taking, held => held.DisposeAsync().AsTask());

    private static Task WatchAsync(Clerk clerk, CancellationToken token) =>
        ThenAsync(clerk.PutAsync("watched", "value", token), revision =>
        {
            var changes = clerk.WatchAsync(KvScan.Of("watched"), revision, token);
            return changes.GetAsyncEnumerator(token).MoveNextAsync().AsTask();
        });

    private static void LoadSettings(ClerkOptions options)
    {
        using var settings = new ConfigurationManager();
        settings.AddRaftKv(options, "settings/");
        ((IConfigurationRoot)settings).Reload();
    }

    private static async Task CheckHealthAsync(UserProgram program, CancellationToken token)
    {
        var result = await program.Health.CheckHealthAsync(new(), token).ConfigureAwait(false);
        if (result.Status != HealthStatus.Healthy)
            throw new ClerkUnavailableException(result.Description!);
    }
}
