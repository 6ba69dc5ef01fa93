using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.Extensions;
using RaftKv.KeyValue;
using Xunit;

namespace RaftKv.Parts.Client;

/// <summary>A unit test advances the time until a task ends, or by many days.</summary>
public sealed class TestStoreTimeTests
{
    private const int TimeoutMs = 120_000;

    [Fact(Timeout = TimeoutMs)]
    public async Task A_method_that_reads_and_then_writes_gets_its_time_out_and_no_more_time()
    {
        await using var store = await TestStore.StartAsync();
        var began = store.Time.GetTimestamp();
        store.LoseNextAnswer(store.Clerk);

        await Assert.ThrowsAsync<ClerkOutcomeUnknownException>(() => store.AdvanceUntilAsync(AddAsync()));

        // On a busy machine, the method may seem to wait for something else for a while.
        Assert.InRange(store.Time.GetElapsedTime(began).TotalSeconds, 30, 140);

        async Task AddAsync()
        {
            var read = await store.Clerk.GetStringAsync("n");
            await Task.Delay(10);
            await store.Clerk.PutAsync("n", read + "1");
        }
    }

    [Fact(Timeout = TimeoutMs)]
    public async Task A_task_may_wait_for_timers_and_for_the_loss_of_a_lock()
    {
        await using var store = await TestStore.StartAsync();
        await using var held = await store.Clerk.LockAsync("a");
        await store.AdvanceUntilAsync(Task.Delay(TimeSpan.FromMinutes(5), store.Time));
        Assert.True(held.IsHeld);

        store.Disconnect(store.Clerk);

        await Assert.ThrowsAsync<TaskCanceledException>(
            () => store.AdvanceUntilAsync(Task.Delay(Timeout.Infinite, held.Lost)));
    }

    [Fact(Timeout = TimeoutMs)]
    public async Task A_task_that_never_ends_fails_with_what_it_waits_for()
    {
        await using var store = await TestStore.StartAsync();
        var limit = TimeSpan.FromSeconds(2);

        var idle = await Assert.ThrowsAsync<TimeoutException>(
            () => store.AdvanceUntilAsync(new TaskCompletionSource().Task, limit));
        store.Disconnect(store.Clerk);
        var retrying = await Assert.ThrowsAsync<TimeoutException>(
            () => store.AdvanceUntilAsync(store.Clerk.GetAsync("a"), limit));

        Assert.Matches("after 00:00:02 .* waits for something else", idle.Message);
        Assert.Matches("Get .*the test has disconnected this Clerk", retrying.Message);
    }

    [Fact(Timeout = TimeoutMs)]
    public async Task Ninety_days_take_few_turns_and_timers_leases_and_sessions_end_in_their_order()
    {
        await using var test = await ReplicatedTestStore.StartAsync<Reminders>();
        var clerk = test.Store.Clerk;
        var lease = await clerk.GrantLeaseAsync(TimeSpan.FromDays(60));
        await clerk.ExecuteAsync(KvRequest.Put("k", "v") with { Lease = lease.Id });
        await test.Client.CallAsync(reminders => reminders.In(90));
        await test.Client.CallAsync(reminders => reminders.In(30));
        var turns = clerk.Loop.TurnNumber;

        await test.AdvanceAsync(TimeSpan.FromDays(60) - TimeSpan.FromSeconds(1));
        Assert.Equal(("30 ", "v"), (await test.Client.CallAsync(all => all.Due()), await clerk.GetStringAsync("k")));
        await test.AdvanceAsync(TimeSpan.FromSeconds(2));
        Assert.Null(await clerk.GetStringAsync("k"));
        await test.AdvanceAsync(TimeSpan.FromDays(30));

        Assert.Equal("30 90 ", await test.Client.CallAsync(all => all.Due()));
        Assert.InRange(clerk.Loop.TurnNumber - turns, 1, 90 * 500);
        // The session has ended. A new one needs no time.
        await clerk.PutAsync("k", "again");
    }

    [ClassVersion(1)]
    public sealed class Reminders
    {
        private string _due = "";

        public long In(int days) => Replicated.CallAt(Replicated.Time.GetUtcNow().AddDays(days), () => Remind(days));

        [Timer]
        public void Remind(int days) => _due += $"{days} ";

        [Query]
        public string Due() => _due;
    }
}
