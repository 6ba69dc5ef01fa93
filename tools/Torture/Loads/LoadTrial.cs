using System.Diagnostics;
using System.Net.Sockets;

namespace RaftKv.Torture.Loads;

/// <summary>
/// Runs one load. The clients that do not read come first, and take what memory they can. Beside them, the client that
/// reads must get its answers. The bystanders work all the time.
/// </summary>
/// <param name="load">The load.</param>
/// <param name="target">The member that gets the calls.</param>
/// <param name="leader">The leader.</param>
/// <param name="store">Writes the data of the recipe.</param>
/// <param name="end">Stops the load.</param>
internal sealed class LoadTrial(Load load, LoadMember target, LoadMember leader, LoadStore store, CancellationToken end)
    : IAsyncDisposable
{
    /// <summary>Four times as long as a member lets a call wait for the cluster.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(1);

    /// <summary>In a full store, the reader takes turns with the slow connections, and may need minutes.</summary>
    private static readonly TimeSpan _longestReading = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(2);

    private readonly List<LoadClient> _clients = [];
    private readonly Bystanders _bystanders = new(target, leader, store);
    private LoadClient? _reader;
    private string? _memory;
    private TimeSpan _refusedFor;

    /// <summary>Whether a reader whose calls are all refused tries again.</summary>
    public bool RetriesRefusals { get; init; } = true;

    /// <summary>Whether the member has passed all checks of its memory.</summary>
    public bool HasLeftMemberSound { get; private set; }

    /// <inheritdoc cref="Bystanders.Harms"/>
    public IReadOnlyDictionary<string, string> Harms => _bystanders.Harms;

    /// <summary>What was measured so far.</summary>
    public string Figures =>
        (_memory is null ? "" : $"{_memory}; ")
        + $"{_bystanders.Figures}; "
        + (_refusedFor > TimeSpan.Zero ? $"after {_refusedFor.TotalSeconds:F0} s of refusals, " : "")
        + $"the reader got {_reader?.Answers.ToString() ?? "nothing"}";

    /// <summary>Whether an exception comes from a member, and not from a bug of this tool.</summary>
    public static bool IsFailureOfMember(Exception failure) => failure
        is IOException or HttpRequestException or SocketException or TimeoutException or TaskCanceledException;

    /// <returns>The fault, apart from <see cref="Harms"/>; <see langword="null"/> if there is none.</returns>
    /// <exception cref="IOException">A member has ended, or a call beside the load has failed.</exception>
    /// <exception cref="TimeoutException">Something does not end.</exception>
    public async Task<string?> RunAsync(IReadOnlyList<Behaviour> behaviours)
    {
        await StepUntilAsync(_bystanders.BeginBackupAsync());
        var workload = await load.Recipe.PrepareAsync(store, new LoadSize(Divisor: 1, load.Calls, behaviours.Count));
        await StepUntilAsync(_bystanders.BeginOthersAsync());
        foreach (var behaviour in behaviours.Where(behaviour => behaviour != Behaviour.Reads))
            Connect(behaviour, workload, load.Calls, firstCall: _clients.Count * load.Calls);
        if (await CheckMemoryAsync() is { } missed)
            return missed;

        if (behaviours.Contains(Behaviour.Reads))
            _reader = Connect(Behaviour.Reads, workload, load.Calls, firstCall: _clients.Count * load.Calls);
        if (workload.TriggerAsync is { } trigger)
        {
            await WaitForRestAsync();
            await StepUntilAsync(trigger());
        }

        await ServeBystandersAsync();
        // A second long list may wait or be refused while a slow reader holds the memory, but not for a stalled one.
        if (workload.IsLongList && _reader is { WasAnswered: false })
            _clients.Find(client => client.Behaviour == Behaviour.ReadsSlowly)?.Dispose();
        var isReaderServed = await ServeReaderAsync();
        if (isReaderServed && RetriesRefusals && _reader is { IsRefused: true })
            isReaderServed = await RetryAsync(workload);
        if (workload.StaysOpen && await CheckMemoryAsync() is { } missedLater)
            return missedLater;

        await DisposeAsync();
        if (!await WaitUntilFreedAsync())
            return $"{target.Name} still counts memory for clients that have left";
        HasLeftMemberSound = true;
        return isReaderServed ? JudgeReader() : "the client that reads waits in vain";
    }

    /// <summary>Lets all clients vanish.</summary>
    public ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        return _bystanders.DisposeAsync();
    }

    private LoadClient Connect(Behaviour behaviour, Workload workload, int calls, int firstCall)
    {
        var port = target.Process.Port + (load.Transport == Transport.Clerk ? 1 : 0);
        var address = new Target(load.Transport, port, load.Path, store.Users.Token)
        {
            UsesGzip = load.Recipe.UsesGzip,
        };
        _clients.Add(new LoadClient(address, behaviour, workload, calls, firstCall, load.Recipe.Connections));
        return _clients[^1];
    }

    private string? JudgeReader() => _reader is null ? null
        : _reader.Answers.Ends.Contains(Answers.Cut) ? "the client that reads is cut off"
        : !_reader.WasAnswered ? "the client that reads gets no answer"
        : null;

    private async Task<string?> CheckMemoryAsync()
    {
        await WaitForRestAsync();
        (_memory, var fault) = await target.CheckMemoryAsync();
        return fault;
    }

    /// <summary>Waits until the member has done all that it can do while the slow client does not read.</summary>
    private async Task WaitForRestAsync()
    {
        _clients.ForEach(client => client.IsHeld = true);
        var began = Stopwatch.GetTimestamp();
        bool haveAllCalled, rests;
        do
        {
            if (Stopwatch.GetElapsedTime(began) > 2 * _timeout)
                throw new TimeoutException($"{target.Name} does not come to rest");
            haveAllCalled = _clients.All(client => client.HasCalled);
            rests = await target.RestsDuringAsync(TickAsync);
        }
        while (!haveAllCalled || !rests);
        _clients.ForEach(client => client.IsHeld = false);
    }

    /// <summary>Gives each bystander a round while the load is at its height, however short the load is.</summary>
    private async Task ServeBystandersAsync()
    {
        var began = Stopwatch.GetTimestamp();
        _bystanders.AskForRound();
        while (!_bystanders.HaveVerdicts)
        {
            if (Stopwatch.GetElapsedTime(began) > 2 * _timeout)
                throw new TimeoutException("the bystanders do not finish their round");
            await TickAsync();
        }
    }

    /// <returns>False if the reader has stopped getting answers.</returns>
    private async Task<bool> ServeReaderAsync()
    {
        var began = Stopwatch.GetTimestamp();
        var lastProgress = began;
        while (_reader is { IsDone: false })
        {
            var before = (_reader.Answers.Bytes, _reader.Answers.Ended);
            await TickAsync();
            if (before != (_reader.Answers.Bytes, _reader.Answers.Ended))
                lastProgress = Stopwatch.GetTimestamp();
            if (Stopwatch.GetElapsedTime(lastProgress) > _timeout)
                return false;
            if (_reader.WasAnswered && Stopwatch.GetElapsedTime(began) > _longestReading)
                break;
        }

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
            while (Stopwatch.GetElapsedTime(began) < _refusedFor + _retryInterval)
                await TickAsync();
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
        while (!await target.HasFreedClientsAsync())
        {
            if (Stopwatch.GetElapsedTime(began) > _timeout)
                return false;
            await StepUntilAsync(Task.Delay(TimeSpan.FromSeconds(0.5)));
        }

        return true;
    }

    private Task TickAsync() => StepUntilAsync(_bystanders.TickAsync());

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
}
