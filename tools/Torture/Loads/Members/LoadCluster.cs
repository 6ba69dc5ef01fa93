using Google.Protobuf;
using RaftKv.Fixtures.Processes;
using RaftKv.Scheduling;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>Three members and their store, which is first empty and then nearly full.</summary>
internal sealed class LoadCluster : IDisposable
{
    /// <summary>The name of the keys that fill the store.</summary>
    public const string FillName = "fill";

    /// <summary>The part of their share that the keys of a nearly full store take.</summary>
    private const double FullPart = 0.87;

    /// <summary>A value of 1 KiB could move to the disk.</summary>
    private const int FillValueBytes = 1_000;
    private const int FillKeysAtOnce = 2_048;
    private const int Writers = 4;

    private readonly MemoryLimit _limit;
    private readonly EventLog _log;
    private bool _isFull;

    /// <param name="create">Creates the member with a number from 1 to 3.</param>
    /// <param name="limit">The memory of each member.</param>
    /// <param name="log">Receives a line when the store is full.</param>
    public LoadCluster(Func<int, LoadMember> create, MemoryLimit limit, EventLog log)
    {
        _limit = limit with { GivesHeapOfContainer = true };
        _log = log;
        Members = [.. Enumerable.Range(1, 3).Select(create)];
        Leader = Members[0];
        Store = new LoadStore(Leader.Process.Port, Leader.Process.Port + 1);
    }

    public IReadOnlyList<LoadMember> Members { get; }

    /// <summary>The member that led at the last look.</summary>
    public LoadMember Leader { get; private set; }

    public LoadStore Store { get; }

    public bool HasStarted { get; private set; }

    public TimeSpan CpuTime => Members.Aggregate(TimeSpan.Zero, (sum, each) => sum + each.Process.CpuTime);

    /// <summary>Starts members, or kills and restarts them.</summary>
    public async Task StartAsync(IReadOnlyList<LoadMember> members)
    {
        foreach (var member in members)
            member.Start(Members, _limit);
        foreach (var member in members)
            await member.WaitUntilReadyAsync();
        HasStarted = true;
        await FindLeaderAsync();
    }

    /// <summary>Gives the store the size that a load needs. A store that is full stays so.</summary>
    /// <returns>The member that gets the load's calls.</returns>
    public async Task<LoadMember> PrepareAsync(Load load)
    {
        await FindLeaderAsync();
        await Bystanders.WriteDataAsync(Store);
        if (load.IsStoreFull && !_isFull)
            await FillAsync();
        // A follower does all that the leader does for an etcd call, and also forwards writes.
        return load.Transport == Transport.Clerk ? Leader : Members.First(member => member != Leader);
    }

    public void Dispose()
    {
        Store.Dispose();
        foreach (var member in Members)
            member.Dispose();
    }

    private async Task FindLeaderAsync()
    {
        LoadMember? leader = null;
        await Eventually.HoldsAsync("a member leads", async () =>
        {
            foreach (var member in Members)
                leader ??= await member.LeadsAsync(Store.Users.Headers) ? member : null;
            return leader is not null;
        });
        Leader = leader!;
        Store.Follow(Leader.Process.Port, Leader.Process.Port + 1);
    }

    private async Task FillAsync()
    {
        var wantedBytes = FullPart * new MemoryPolicy(_limit.HeapBytes).StoreBytes;
        var keys = 0;
        for (; await Leader.ReadBytesOfKeysAsync() < wantedBytes; keys += FillKeysAtOnce)
        {
            var names = Enumerable.Range(keys, FillKeysAtOnce).Select(key => LoadStore.Bytes($"{FillName}/{key:d7}"));
            await Task.WhenAll(names.Chunk(FillKeysAtOnce / Writers).Select(Write));
            await Store.CleanAsync();
        }

        _isFull = true;
        _log.Say("store", $"filled with {keys} keys: {(await Leader.CheckMemoryAsync()).Figures}");

        Task Write(IEnumerable<ByteString> names) => Store.PutAllAsync(names, FillValueBytes);
    }
}
