using System.Diagnostics;
using RaftKv.Etcd.Protocol;

namespace RaftKv.Torture.Loads;

/// <summary>The ordinary clients of the member under one load.</summary>
/// <param name="target">The member under load.</param>
/// <param name="leader">The leader.</param>
/// <param name="store">Has their data.</param>
internal sealed class Bystanders(LoadMember target, LoadMember leader, LoadStore store) : IAsyncDisposable
{
    /// <summary>The name of the short put and get, which drive the clock.</summary>
    private const string ShortPut = "short-put";

    /// <summary>They make a backup last for about a minute.</summary>
    private const int LargeValues = 8;

    private readonly List<Bystander> _all = [];
    private readonly FairClock _clock = new(target.Process.ProcessId, leader.Process.ProcessId, Environment.ProcessId);
    private TimeSpan _shortPutCpuTime;
    private bool _haveLeft;

    /// <inheritdoc cref="Bystander.HasVerdict"/>
    public bool HaveVerdicts => _all.TrueForAll(each => each.HasVerdict);

    /// <summary>The bystanders that were harmed, and how.</summary>
    public IReadOnlyDictionary<string, string> Harms
    {
        get
        {
            var harms = _all.Where(each => each.Harm is not null).ToDictionary(each => each.Name, each => each.Harm!);
            if (_shortPutCpuTime > Bystander.LongestWait)
                harms[ShortPut] = $"waits while the member works for {_shortPutCpuTime.TotalSeconds:F1} CPU-s";
            return harms;
        }
    }

    /// <summary>The longest round, and the time that the clock has counted.</summary>
    public string Figures => _all.MaxBy(each => each.Wait) is { } slowest
        ? $"longest round {slowest.Wait.TotalSeconds:F1} of {_clock.Now.TotalSeconds:F1} s ({slowest.Name})"
        : "no bystanders";

    private Target Address => new(Transport.Grpc, target.Process.Port, Token: store.Users.Token);

    /// <summary>Provides the shared data of the bystanders.</summary>
    public static async Task WriteDataAsync(LoadStore store)
    {
        await store.KeysAsync(LargeValues, LoadStore.LargeBytes);
        await store.LeasesAsync(RenewalLoop.Leases);
        await ListedKeysAsync(store);
    }

    /// <summary>Begins the backup. Call this before the recipe, whose names may be too long for a snapshot.</summary>
    public Task BeginBackupAsync()
    {
        _all.Add(new SlowBackup(Address));
        return _all[^1].OpenAsync();
    }

    /// <summary>Connects the others, and begins their rounds. Call this after the recipe, which may log in.</summary>
    public async Task BeginOthersAsync()
    {
        Bystander[] others =
        [
            new KeyWatcher(Address, PutAtLeaderAsync), new RenewalLoop(Address), new LockHandover(Address),
            new LargePut(Address), new PagedList(Address, await ListedKeysAsync(store)),
        ];
        _all.AddRange(others);
        await Task.WhenAll(others.Select(each => each.OpenAsync()));
        _clock.Advance();
        StepAll();
    }

    /// <inheritdoc cref="Bystander.AskForRound"/>
    public void AskForRound()
    {
        _all.ForEach(each => each.AskForRound());
        StepAll();
    }

    /// <summary>Pauses for one tick, and then puts and gets. The rounds are judged and begun only here.</summary>
    /// <exception cref="IOException">The put or the get has failed, which nothing excuses.</exception>
    public async Task TickAsync()
    {
        await Task.Delay(FairClock.Tick);
        // The clock stands still meanwhile, so the member's CPU time measures this wait.
        var before = target.Process.CpuTime;
        await PutAndGetAsync();
        var cpuTime = target.Process.CpuTime - before;
        if (_haveLeft)
            return;
        if (cpuTime > _shortPutCpuTime)
            _shortPutCpuTime = cpuTime;
        _clock.Advance();
        StepAll();
    }

    /// <summary>Lets all leave but the short put and get. Their verdicts stay.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_haveLeft)
            return;
        _haveLeft = true;
        foreach (var each in _all)
            await each.DisposeAsync();
    }

    private static Task<string> ListedKeysAsync(LoadStore store) =>
        store.KeysAsync(PagedList.Keys, LoadStore.SmallBytes);

    private void StepAll() => _all.ForEach(each => each.Step(_clock.Now));

    private Task<PutResponse> PutAtLeaderAsync(PutRequest put) =>
        leader.Client.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser, store.Users.Headers);

    /// <summary>Puts at the leader. Then puts and gets at the member under load.</summary>
    private async Task PutAndGetAsync()
    {
        var key = LoadStore.Bytes("bystander");
        var put = new PutRequest { Key = key, Value = LoadStore.Bytes($"{Stopwatch.GetTimestamp()}") };
        var get = new RangeRequest { Key = key };
        var headers = store.Users.Headers;
        try
        {
            await PutAtLeaderAsync(put);
            await target.Client.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser, headers);
            var read = await target.Client.CallAsync("/etcdserverpb.KV/Range", get, RangeResponse.Parser, headers);
            if (read.Kvs is not [var found] || found.Value != put.Value)
                throw new IOException("it does not get what it has put");
        }
        catch (Exception failure) when (failure is IOException or HttpRequestException)
        {
            throw new IOException($"the bystander {ShortPut} fails: {failure.Message}", failure);
        }
    }
}
