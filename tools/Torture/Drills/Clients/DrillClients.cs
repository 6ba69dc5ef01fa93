namespace RaftKv.Torture.Drills;

/// <summary>The clients of a run. They are the same in every drill.</summary>
/// <remarks>
/// etcd's Go client puts a stream on any member that it has reached. So the clients know the other members through
/// relays, which stay silent until all streams are at the victim.
/// </remarks>
internal sealed class DrillClients : IAsyncDisposable
{
    /// <summary>The value of the quiet key after the fault.</summary>
    public const string LastValue = "after";

    private const string FirstValue = "before";
    private const string QuietKey = "quiet";
    private const string BusyKey = "busy";
    private const string OneMember = ", one member";
    private const int LongTtl = 60;

    /// <summary>The clients of each kind that know all members.</summary>
    private const int OfEachKind = 3;

    /// <summary>After 20 seconds, a Go client would give up its connections to the silent relays.</summary>
    private static readonly TimeSpan _startTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan _clerkTimeout = TimeSpan.FromSeconds(60);

    private readonly DrillRun _run;
    private readonly string _log;
    private readonly TaskCompletionSource _othersAnswer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<Relay> _others;
    private readonly List<DrillClient> _clients = [];
    private readonly List<Func<Task>> _releases = [];
    private readonly CancellationTokenSource _end = new();
    private Task _ticking = Task.CompletedTask;

    public DrillClients(DrillRun run, string directory)
    {
        _run = run;
        _log = Path.Combine(directory, "clients.log");
        _others =
        [
            .. run.Cluster.Members.Where(member => member != run.Victim)
                .Select(member => new Relay(member.ClientPort, _ => (_, _, end) => _othersAnswer.Task.WaitAsync(end))),
        ];
    }

    public bool AreServed => !_clients.Any(client => client.IsWaiting);

    private DrillStore Store => _run.Store;

    private int[] AllPorts => [_run.Victim.ClientPort, .. _others.Select(relay => relay.Port)];

    /// <summary>Starts the Clerks, which take longest and need no relays.</summary>
    /// <exception cref="NoVerdictException">One does not begin.</exception>
    public async Task StartClerksAsync()
    {
        if (_run.Cluster.Program.Clerk is not { } program)
            return;
        var endpoints = string.Join(',', _run.Cluster.Members.Select(member => member.PeerAddress));
        string[] clerk = [.. program, "--endpoints", endpoints];
        AddWatch("Clerk's watch", [.. clerk, "watch", QuietKey]);
        var owner = new ProcessClient("Clerk's lock", [.. clerk, "lock", "clerk"], _log)
        {
            Begins = client => Now(client.Output.Any()),
        };
        _clients.Add(owner);
        await RequireBeginningAsync(_clerkTimeout);
        _clients.Add(new ProcessClient("Clerk's waiter", [.. clerk, "lock", "clerk"], _log)
        {
            Begins = async _ => await Store.CountQueueAsync("clerk") == 2,
            IsServed = client => client.Output.Any(),
        });
        await RequireBeginningAsync(_clerkTimeout);
        _releases.Add(() =>
        {
            owner.Stop();
            return Task.CompletedTask;
        });
    }

    /// <summary>Starts the other clients.</summary>
    /// <exception cref="NoVerdictException">A client does not begin, or is harmed before the fault.</exception>
    public async Task StartAsync()
    {
        var beginsSick = _run.Drill.BeginsSick;
        _ticking = TickAsync();
        if (beginsSick)
            _othersAnswer.SetResult();
        else
            await StartLongLivedAsync([_run.Victim.ClientPort], OneMember);
        for (var number = 0; number < OfEachKind; number++)
            await StartLongLivedAsync(AllPorts, "");
        await StartShortLivedAsync();
        _clients.Add(new JsonWatcher("JSON watch", _run.Cluster, QuietKey, isBusy: false).Start());
        _clients.Add(new JsonWatcher("busy JSON watch", _run.Cluster, BusyKey, isBusy: true).Start());
        _clients.Add(new Caller(_run.Cluster).Start());
        await (beginsSick ? FindLateAsync(_startTimeout) : RequireBeginningAsync(_startTimeout));
        _othersAnswer.TrySetResult();
        await _run.SleepAsync(2);
        var harmed = (await CountAsync()).Counts.Keys.FirstOrDefault(count => count.Harm != Harm.Unserved);
        if (harmed is not null && !beginsSick)
            throw new NoVerdictException($"before the fault, there is already '{harmed}'");
    }

    /// <summary>Changes the quiet key, and frees the locks for which clients wait.</summary>
    public async Task ReleaseAsync()
    {
        await Store.PutAsync(QuietKey, LastValue);
        foreach (var release in _releases)
            await release();
    }

    public async Task<Outcome> CountAsync()
    {
        var counts = new List<Count>();
        foreach (var client in _clients)
            counts.AddRange((await client.ListHarmAsync()).Select(harm => new Count(client.Name, harm)));
        var waits = _clients.Where(client => client.LongestWait is not null);
        return new Outcome(
            _clients.Select(client => client.Name).ToHashSet(),
            counts.CountBy(count => count).ToDictionary(),
            waits.ToDictionary(client => client.Name, client => client.LongestWait!.Value));
    }

    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        foreach (var client in _clients)
            await client.DisposeAsync();
        _others.ForEach(relay => relay.Dispose());
        await _ticking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _end.Dispose();
    }

    private static Task<bool> Now(bool holds) => Task.FromResult(holds);

    private async Task TickAsync()
    {
        while (!_end.IsCancellationRequested)
            await Task.WhenAll(Store.PutAsync(BusyKey, "v"), _run.SleepAsync(0.2));
    }

    private async Task RequireBeginningAsync(TimeSpan timeout)
    {
        if (await FindLateAsync(timeout) is { } late)
            throw new NoVerdictException($"'{late.Name}' does not begin");
    }

    /// <summary>Waits until all clients have begun.</summary>
    /// <returns>One that has not; <see langword="null"/> if all have.</returns>
    private async Task<DrillClient?> FindLateAsync(TimeSpan timeout)
    {
        var late = new Queue<DrillClient>(_clients);
        await _run.WaitUntilAsync(
            async () =>
            {
                await Store.PutAsync(QuietKey, FirstValue);
                while (late.Count > 0 && await late.Peek().HasBegunAsync())
                    late.Dequeue();
                return late.Count == 0;
            },
            timeout);
        return late.FirstOrDefault();
    }

    private async Task StartLongLivedAsync(int[] ports, string suffix)
    {
        AddWatch($"watch{suffix}", Etcdctl(ports, "watch", QuietKey));
        await AddLeaseAsync($"long lease{suffix}", ports, LongTtl);
        var name = $"job{_clients.Count}";
        await Store.PutAsync($"{name}/owner", "");
        _releases.Add(() => Store.DeleteAsync($"{name}/owner"));
        _clients.Add(new ProcessClient($"waiter{suffix}", Etcdctl(ports, "lock", $"--ttl={LongTtl}", name), _log)
        {
            Begins = async _ => await Store.CountQueueAsync(name) == 2,
            IsServed = client => client.Output.Any(line => line.StartsWith($"{name}/", StringComparison.Ordinal)),
        });
    }

    /// <summary>The Go client renews after a third of the TTL. These begin spread over that time.</summary>
    private async Task StartShortLivedAsync()
    {
        var ttl = _run.Drill.ShortTtl;
        for (var number = 0; number < OfEachKind; number++)
        {
            await AddLeaseAsync("short lease", AllPorts, ttl);
            var name = $"job{_clients.Count}";
            _clients.Add(new ProcessClient("short lock", Etcdctl(AllPorts, "lock", $"--ttl={ttl}", name), _log)
            {
                Begins = client => Now(client.Says($"{name}/")),
                Holds = async () => await Store.CountQueueAsync(name) == 1,
            });
            await _run.SleepAsync(ttl / 3.0 / OfEachKind);
        }
    }

    private void AddWatch(string name, string[] command) => _clients.Add(new ProcessClient(name, command, _log)
    {
        Begins = client => Now(client.Says(FirstValue)),
        IsServed = client => client.Says(LastValue),
    });

    private async Task AddLeaseAsync(string name, int[] ports, int ttl)
    {
        var lease = await Store.GrantAsync(ttl);
        _clients.Add(new ProcessClient(name, Etcdctl(ports, "lease", "keep-alive", $"{lease:x}"), _log)
        {
            Begins = client => Now(client.Says("keepalived")),
            Holds = () => Store.HasLeaseAsync(lease),
        });
    }

    /// <summary>A slow start is no harm, unless it is the drill's subject. This timeout bounds nothing else.</summary>
    private string[] Etcdctl(int[] ports, params string[] arguments) =>
        _run.Cluster.Etcdctl(ports, _run.Drill.BeginsSick ? arguments : ["--dial-timeout=20s", .. arguments]);
}
