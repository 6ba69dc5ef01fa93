using RaftKv.Client;
using RaftKv.Scenarios.Maintenance;
using RaftKv.Sim.Cluster;
using Xunit;
using static RaftKv.Scenarios.Maintenance.OperatorLab;

namespace RaftKv.Scenarios.Sharding;

/// <summary>A Clerk keeps running while its store is made again at the same addresses.</summary>
public sealed class ReplacedStoreTests
{
    [Theory]
    [InlineData(4, 8)]
    [InlineData(4, 3)]
    [InlineData(4, 4)]
    [InlineData(4, 0)]
    [InlineData(0, 4)]
    public void Writes_that_wait_for_the_new_store_reach_their_shards(int before, int after) => Run(lab =>
    {
        var store = lab.Found(3, before);
        var resume = BeginAndPause(lab, store, clerk => PutAllAsync(clerk, "old"), clerk => PutAllAsync(clerk, "new"));
        // After a power loss, the connections would seem open, and writes on them would be in doubt.
        Array.ForEach(store, node => node.LosesPower = false);
        Stop(store);
        lab.Sleep(1_000);
        var awaitEnd = resume();
        lab.Sleep(1_000);

        FoundAgain(store, after);

        awaitEnd();
        lab.CheckAll(store, "new");
    }, seeds: 2);

    [Fact]
    public void A_Clerk_that_only_reads_finds_the_new_keys() => Run(lab =>
    {
        var store = lab.Found(1, shards: 4);
        lab.PutAll(store, "old");
        var resume = BeginAndPause(lab, store, clerk => ReadAllAsync(clerk, "old"), async clerk =>
        {
            var retries = clerk.Retries;
            await ReadAllAsync(clerk, "new");
            // The settings are read again after a retry.
            Assert.True(clerk.Retries > retries);
        });
        Stop(store);

        FoundAgain(store, shards: 8);
        lab.PutAll(store, "new");

        resume()();
    }, seeds: 1);

    [Fact]
    public void A_write_in_doubt_is_not_repeated_in_the_new_store() => Run(lab =>
    {
        var store = lab.Found(3, shards: 1);
        var resume = BeginAndPause(lab, store, clerk => PutAllAsync(clerk, "old"), async clerk =>
        {
            var doubt = await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(() => clerk.PutAsync("a", "").AsTask());
            Assert.Contains("another number of shards", doubt.Message, StringComparison.Ordinal);
            Assert.Null(await clerk.GetAsync("a"));
        });
        Stop(store.Where(node => node.Shards!.Shards.Single().Replica.Raft.Role != RaftKv.Consensus.Role.Leader));
        var awaitEnd = resume();
        lab.Sleep(200);
        Stop(store);

        FoundAgain(store, shards: 2);

        awaitEnd();
    }, seeds: 1);

    /// <returns>Lets the Clerk go on, and returns the wait for its end.</returns>
    private static Func<Action> BeginAndPause(
        OperatorLab lab, Machine[] store, Func<Clerk, Task> first, Func<Clerk, Task> second)
    {
        var isPaused = false;
        var awaitEnd = lab.Begin(store, async clerk =>
        {
            await first(clerk);
            isPaused = true;
            while (Volatile.Read(ref isPaused))
                await Task.Delay(TimeSpan.FromMilliseconds(10), clerk.Time);
            await second(clerk);
            await clerk.DisposeAsync();
        });
        lab.Await("the pause", () => isPaused);
        return () =>
        {
            isPaused = false;
            return awaitEnd;
        };
    }

    private static void FoundAgain(Machine[] store, int shards)
    {
        foreach (var node in store)
        {
            node.Directory += "new";
            Init(node, MembersOf(store), shards);
            node.Serve(shards);
        }
    }

    private static async Task PutAllAsync(Clerk clerk, string value)
    {
        var puts = Enumerable.Range(0, Keys).Select(key => clerk.PutAsync($"key{key}", value).AsTask()).ToArray();
        foreach (var put in puts)
            await put;
    }

    private static async Task ReadAllAsync(Clerk clerk, string value)
    {
        for (var key = 0; key < Keys; key++)
            Assert.Equal(value, await clerk.GetStringAsync($"key{key}"));
    }
}
