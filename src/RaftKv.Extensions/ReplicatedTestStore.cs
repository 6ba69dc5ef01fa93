using System.Diagnostics.CodeAnalysis;
using RaftKv.Classes;
using RaftKv.Client;
using RaftKv.KeyValue;

namespace RaftKv.Extensions;

/// <summary>Starts a private server of a replicated class for a unit test.</summary>
public static class ReplicatedTestStore
{
    /// <summary>Starts a <see cref="TestStore"/> that hosts a new instance of a class.</summary>
    /// <typeparam name="T">The class.</typeparam>
    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    [RequiresUnreferencedCode(ClassReflection.Reason)]
    [RequiresDynamicCode(ClassReflection.Reason)]
    public static async Task<ReplicatedTestStore<T>> StartAsync<T>()
        where T : class, new() => new(await TestStore.StartAsync(new KvOptions
        {
            Class = ReplicatedClass.ForServer(typeof(T)),
            // The time of a test stands still, so a pause would never end.
            // There are no other members to ask, and each look makes it slower to skip days.
            ClassServing = new ClassServing { Pause = TimeSpan.Zero, CheckEvery = TimeSpan.FromMinutes(10) },
        }).ConfigureAwait(false));
}

/// <summary>The real server of a class, in memory. Its time stands still unless the test advances it.</summary>
/// <typeparam name="T">The class.</typeparam>
public sealed class ReplicatedTestStore<T> : IAsyncDisposable
    where T : class
{
    internal ReplicatedTestStore(TestStore store)
    {
        Store = store;
        Client = new ReplicatedClient<T>(store.Clerk);
    }

    /// <summary>A client of the class.</summary>
    public ReplicatedClient<T> Client { get; }

    /// <summary>The store that hosts the class, with its time and its Clerks.</summary>
    public TestStore Store { get; }

    /// <summary>Lets time pass, and completes when the timers that became due have run.</summary>
    public Task AdvanceAsync(TimeSpan time) => Store.AdvanceAsync(time);

    /// <summary>Stops the server.</summary>
    public ValueTask DisposeAsync() => Store.DisposeAsync();
}
