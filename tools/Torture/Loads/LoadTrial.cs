using System.Diagnostics;
using RaftKv.Etcd.Protocol;
using RaftKv.Torture.Soak;

namespace RaftKv.Torture.Loads;

/// <summary>
/// Runs one load. The clients that do not read come first, and take what memory they can. Beside them, the client that
/// reads must get its answers, and a bystander must be able to put and get.
/// </summary>
/// <param name="load">The load.</param>
/// <param name="target">The member that gets the calls.</param>
/// <param name="leader">The leader.</param>
/// <param name="store">Writes the data of the recipe.</param>
/// <param name="end">Stops the load.</param>
internal sealed class LoadTrial(Load load, LoadMember target, LoadMember leader, LoadStore store, CancellationToken end)
    : IDisposable
{
    /// <summary>A member is at rest if it allocates less while it serves the bystander once.</summary>
    private const int RestingBytes = 256 * 1024;

    /// <summary>The connections of the members and of the bystander, with their buffers.</summary>
    private const int IdleBytesOfClients = 8 << 20;

    /// <summary>Four times as long as a member lets a call wait for the cluster.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(1);

    /// <summary>In a full store, the reader takes turns with the slow connections, and may need minutes.</summary>
    private static readonly TimeSpan _longestReading = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan _bystanderInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _restInterval = TimeSpan.FromMilliseconds(30);

    private readonly List<LoadClient> _clients = [];
    private LoadClient? _reader;
    private Usage? _usage;
    private TimeSpan _refusedFor;

    /// <summary>Whether the member has passed all checks of its memory.</summary>
    public bool HasLeftMemberSound { get; private set; }

    /// <summary>What was measured so far.</summary>
    public string Figures =>
        (_usage is null ? "" : $"heap {_usage.HeapBytes >> 20} MiB, account {_usage.AccountedBytes >> 20} MiB; ")
        + (_refusedFor > TimeSpan.Zero ? $"after {_refusedFor.TotalSeconds:F0} s of refusals, " : "")
        + $"the reader got {_reader?.Answers.ToString() ?? "nothing"}";

    /// <returns>The fault; <see langword="null"/> if there is none.</returns>
    /// <exception cref="IOException">A member has ended, or a call beside the load has failed.</exception>
    /// <exception cref="TimeoutException">Something does not end.</exception>
    public async Task<string?> RunAsync(IReadOnlyList<Behaviour> behaviours)
    {
        var workload = await load.Recipe.PrepareAsync(store, new LoadSize(Divisor: 1, load.Calls, behaviours.Count));
        foreach (var behaviour in behaviours.Where(behaviour => behaviour != Behaviour.Reads))
            Connect(behaviour, workload, load.Calls, firstCall: _clients.Count * load.Calls);
        if (await CompareAccountAsync() is { } missed)
            return missed;

        if (behaviours.Contains(Behaviour.Reads))
            _reader = Connect(Behaviour.Reads, workload, load.Calls, firstCall: _clients.Count * load.Calls);
        if (workload.TriggerAsync is { } trigger)
        {
            await WaitForRestAsync();
            await StepUntilAsync(trigger());
        }

        var isReaderServed = await ServeReaderAsync();
        if (isReaderServed && _reader is { IsRefused: true })
            isReaderServed = await RetryAsync(workload);
        if (workload.StaysOpen && await CompareAccountAsync() is { } missedLater)
            return missedLater;

        Dispose();
        if (!await WaitUntilFreedAsync())
            return $"{target.Name} still counts memory for clients that have left";
        HasLeftMemberSound = true;
        return isReaderServed ? JudgeReader() : "the client that reads waits in vain";
    }

    /// <summary>Lets all clients vanish.</summary>
    public void Dispose() => _clients.ForEach(client => client.Dispose());

    private LoadClient Connect(Behaviour behaviour, Workload workload, int calls, int firstCall)
    {
        var port = target.Process.Port + (load.Transport == Transport.Clerk ? 1 : 0);
        var address = new Target(load.Transport, port, load.Path, store.Users.Token);
        _clients.Add(new LoadClient(address, behaviour, workload, calls, firstCall));
        return _clients[^1];
    }

    private string? JudgeReader() => _reader is null ? null
        : _reader.Answers.Ends.Contains(Answers.Cut) ? "the client that reads is cut off"
        : !_reader.WasAnswered ? "the client that reads gets no answer"
        : null;

    private async Task<string?> CompareAccountAsync()
    {
        await WaitForRestAsync();
        _usage = await target.MeasureAsync();
        if (await target.IsAccountTrueAsync(_usage))
            return null;
        var uses = (await target.Process.ReadAccountAsync()).Where(use => use.Value >> 20 > 0);
        return $"the account of {target.Name} misses its heap. It has these MiB: "
            + string.Join(", ", uses.Select(use => $"{use.Key} {use.Value >> 20}"));
    }

    /// <summary>Waits until the member has done all that it can do while the slow client does not read.</summary>
    private async Task WaitForRestAsync()
    {
        _clients.ForEach(client => client.IsHeld = true);
        var began = Stopwatch.GetTimestamp();
        long allocated;
        bool haveAllCalled;
        do
        {
            if (Stopwatch.GetElapsedTime(began) > 2 * _timeout)
                throw new TimeoutException($"{target.Name} does not come to rest");
            haveAllCalled = _clients.All(client => client.HasCalled);
            var before = target.Probe.Read().AllocatedBytes;
            await StepUntilAsync(Task.Delay(_restInterval));
            await StepUntilAsync(StandByAsync());
            allocated = target.Probe.Read().AllocatedBytes - before;
        }
        while (!haveAllCalled || allocated > RestingBytes);
        _clients.ForEach(client => client.IsHeld = false);
    }

    /// <returns>False if the reader has stopped getting answers.</returns>
    private async Task<bool> ServeReaderAsync()
    {
        var began = Stopwatch.GetTimestamp();
        var lastProgress = began;
        do
        {
            var before = (_reader?.Answers.Bytes, _reader?.Answers.Ended);
            await StepUntilAsync(StandByAsync());
            await StepUntilAsync(Task.Delay(_bystanderInterval));
            if (before != (_reader?.Answers.Bytes, _reader?.Answers.Ended))
                lastProgress = Stopwatch.GetTimestamp();
            if (Stopwatch.GetElapsedTime(lastProgress) > _timeout)
                return false;
            if (_reader is { WasAnswered: true } && Stopwatch.GetElapsedTime(began) > _longestReading)
                break;
        }
        while (_reader is { IsDone: false });
        return true;
    }

    /// <summary>
    /// Repeats one of the reader's calls while it is refused. A long answer cannot wait for memory, but clients that
    /// have stalled must give way to it after a while.
    /// </summary>
    private async Task<bool> RetryAsync(Workload workload)
    {
        var began = Stopwatch.GetTimestamp();
        var firstCall = (_clients.Count - 1) * load.Calls;
        while (_reader!.IsRefused && _refusedFor < _timeout)
        {
            _reader.Dispose();
            await StepUntilAsync(Task.Delay(_retryInterval));
            _refusedFor = Stopwatch.GetElapsedTime(began);
            _reader = Connect(Behaviour.Reads, workload, calls: 1, firstCall);
            if (!await ServeReaderAsync())
                return false;
        }

        return true;
    }

    private async Task<bool> WaitUntilFreedAsync()
    {
        var began = Stopwatch.GetTimestamp();
        await WaitForRestAsync();
        while (await target.ReadBytesOfClientsAsync() > IdleBytesOfClients)
        {
            if (Stopwatch.GetElapsedTime(began) > _timeout)
                return false;
            await StepUntilAsync(Task.Delay(TimeSpan.FromSeconds(0.5)));
        }

        return true;
    }

    /// <summary>Lets the clients work until a task has ended.</summary>
    private async Task StepUntilAsync(Task task)
    {
        task = task.WaitAsync(_timeout);
        while (!task.IsCompleted)
        {
            end.ThrowIfCancellationRequested();
            if ((target.Fault ?? leader.Fault) is { } fault)
                throw new IOException(fault);
            var hasRead = false;
            foreach (var client in _clients)
                hasRead |= client.Step();
            if (!hasRead)
                await Task.WhenAny(task, Task.Delay(millisecondsDelay: 10));
        }

        await task;
    }

    /// <summary>Puts at the leader. Then puts and gets at the member under load.</summary>
    private async Task StandByAsync()
    {
        var key = LoadStore.Bytes("bystander");
        var put = new PutRequest { Key = key, Value = LoadStore.Bytes($"{Stopwatch.GetTimestamp()}") };
        var get = new RangeRequest { Key = key };
        var headers = store.Users.Headers;
        try
        {
            await leader.Client.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser, headers);
            await target.Client.CallAsync("/etcdserverpb.KV/Put", put, PutResponse.Parser, headers);
            var read = await target.Client.CallAsync("/etcdserverpb.KV/Range", get, RangeResponse.Parser, headers);
            if (read.Kvs is not [var found] || found.Value != put.Value)
                throw new IOException("it does not get what it has put");
        }
        catch (Exception failure) when (failure is IOException or HttpRequestException)
        {
            throw new IOException($"the bystander fails: {failure.Message}", failure);
        }
    }
}
