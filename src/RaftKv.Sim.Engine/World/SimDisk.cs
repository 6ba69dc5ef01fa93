using RaftKv.Platform;

namespace RaftKv.Sim.World;

/// <summary>
/// The access of one process to a <see cref="SimVolume"/>. Operations run one after another. An awaited operation has a
/// random duration and takes effect at its end. A write takes no time, but it waits for earlier operations.
/// </summary>
/// <param name="scheduler">The scheduler of the world.</param>
/// <param name="loop">The loop of the process.</param>
/// <param name="volume">The files.</param>
/// <param name="decisions">Draws the durations.</param>
internal sealed class SimDisk(Scheduler scheduler, SimLoop? loop, SimVolume volume, IDecisions decisions)
    : SimEvent, IDisk
{
    private readonly Queue<Operation> _queue = [];
    private readonly Stack<DiskCompletion> _completions = [];
    private readonly List<SimFile> _open = [];
    private SimValuesThread? _valuesThread;
    private Operation _running;
    private bool _isBusy;
    private bool _isStopped;

    /// <summary>Whether this is the queue of a <see cref="SimValuesThread"/>.</summary>
    public bool MovesValues { get; init; }

    public SimValuesThread ValuesThread => _valuesThread ??= new(scheduler, loop, volume, decisions);

    /// <summary>The handles that the process has opened and not disposed, also those of deleted files.</summary>
    public int OpenFiles => _open.Count;

    public async ValueTask<IReadOnlyList<string>> ListAsync()
    {
        IReadOnlyList<string> names = [];
        await WaitForNames("list", isChange: false, () => names = [.. volume.Files.Keys]);
        return names;
    }

    public async ValueTask<IDiskFile> OpenAsync(string name)
    {
        SimFile? file = null;
        await WaitForNames($"open {name}", isChange: true, () => file = Open(name), name);
        _open.Add(file!);
        return new SimDiskFile(this, volume, file!);
    }

    public ValueTask RenameAsync(string from, string to) =>
        WaitForNames($"rename {from}", isChange: true, () => Rename(from, to), from);

    public ValueTask DeleteAsync(string name) =>
        WaitForNames($"delete {name}", isChange: true, () => Delete(name), name);

    public ValueTask FlushDirectoryAsync() => WaitForNames("flush the directory", isChange: false, () =>
    {
        Tell("flush", "the directory", 0);
        volume.FlushDirectory();
    });

    /// <summary>Drops all pending operations, because the process has ended.</summary>
    public void Stop()
    {
        _isStopped = true;
        _queue.Clear();
        _valuesThread?.Stop();
    }

    /// <summary>Completes the running operation and starts the next ones.</summary>
    public override void Fire(long argument)
    {
        if (_isStopped)
            return;
        _isBusy = false;
        Finish(_running);
        volume.Faults.Operated?.Invoke();
        while (!_isBusy && !_isStopped && _queue.TryDequeue(out var next))
            Start(next);
    }

    /// <summary>Forgets a handle that the process has disposed.</summary>
    internal void Close(SimFile file) => _open.Remove(file);

    /// <summary>Adds a line to the trace.</summary>
    internal void Tell(string what, string name, int sectors) =>
        scheduler.Record(loop, TraceKind.Disk, sectors, 0, $"{what} {name}, {sectors} sectors");

    /// <summary>True if no operation is running.</summary>
    internal bool IsFree => !_isBusy && !_isStopped;

    /// <summary>Queues an operation that takes no time.</summary>
    internal void Do(Action effect) => Enqueue(new Operation(effect, null));

    /// <summary>Queues an operation that takes time and may fail.</summary>
    internal ValueTask WaitFor(Action effect, bool isFlush = false)
    {
        scheduler.WaitBegins?.Invoke(effect);
        return Queue(effect, isFlush);
    }

    /// <summary>Asks a question that takes no time, but waits for the earlier operations.</summary>
    internal async ValueTask<long> MeasureAsync(Func<long> measure)
    {
        if (IsFree)
            return measure();
        var answer = 0L;
        var completion = NewCompletion();
        var outcome = completion.Outcome;
        Do(() =>
        {
            answer = measure();
            completion.Complete(failure: null);
        });
        await outcome;
        return answer;
    }

    private SimFile Open(string name)
    {
        if (volume.Files.TryGetValue(name, out var file))
            return file;
        file = volume.OpenOrCreate(name);
        volume.Faults.NameChanged?.Invoke($"created {name}");
        return file;
    }

    /// <remarks>A real disk waits some seconds for the other program. Here, that wait has always run out.</remarks>
    private void Rename(string from, string to)
    {
        if (volume.IsHeld(from) || volume.IsHeld(to))
            throw InjectedFaultException.DiskError($"Cannot rename {from}: another program holds a file open", from);
        if (volume.Faults.FollowsWindows && volume.Files.TryGetValue(to, out var replaced) && _open.Contains(replaced))
            throw new IOException($"Cannot rename {from} to {to}: Windows replaces no open file.");
        volume.Rename(from, to);
        volume.Faults.NameChanged?.Invoke($"renamed {from} to {to}");
    }

    private void Delete(string name)
    {
        if (volume.IsHeld(name))
            throw volume.RefuseDeletion(name);
        if (!volume.Files.ContainsKey(name))
            return;
        volume.Delete(name);
        volume.Faults.NameChanged?.Invoke($"deleted {name}");
    }

    private ValueTask Queue(Action effect, bool isFlush)
    {
        var completion = NewCompletion();
        var outcome = completion.Outcome;
        Enqueue(new Operation(effect, completion, isFlush));
        return outcome;
    }

    private DiskCompletion NewCompletion() =>
        _completions.TryPop(out var completion) ? completion : new DiskCompletion(_completions);

    private ValueTask WaitForNames(string what, bool isChange, Action effect, string? file = null)
    {
        scheduler.WaitBegins?.Invoke(effect);
        return Queue(() => RunOnNames(what, isChange, effect, file), isFlush: false);
    }

    private void RunOnNames(string what, bool isChange, Action effect, string? file)
    {
        if (isChange && volume.Faults.IsReadOnly)
            throw InjectedFaultException.DiskError($"Cannot {what}: the disk is read-only", file);
        if (volume.Faults.NextNameOperationFails)
        {
            volume.Faults.NextNameOperationFails = false;
            throw InjectedFaultException.DiskError($"Cannot {what}: the disk has an error", file);
        }

        effect();
    }

    private void Enqueue(in Operation operation)
    {
        if (_isStopped)
            return;
        if (_isBusy)
            _queue.Enqueue(operation);
        else
            Start(operation);
    }

    private void Start(in Operation operation)
    {
        var latency = operation.Completion is null ? TimeSpan.Zero : Latency(operation.IsFlush);
        if (latency == TimeSpan.Zero)
        {
            Finish(operation);
            return;
        }

        (_running, _isBusy) = (operation, true);
        // The disk also works while the process is paused, so this is an event of the world and not of the loop.
        scheduler.After(latency, null, this);
    }

    private TimeSpan Latency(bool isFlush)
    {
        var latency = decisions.Exponential("disk latency", volume.Faults.MeanLatency);
        if (MovesValues)
            latency += volume.Faults.ValuesLatency;
        if (isFlush)
            latency += volume.Faults.LeastFlushTime;
        var until = Math.Max(volume.Faults.HangsUntilTicks, isFlush ? volume.Faults.FlushesHangUntilTicks : 0);
        var hang = new TimeSpan(Math.Max(0, until - scheduler.NowTicks));
        return latency > hang ? latency : hang;
    }

    private void Finish(in Operation operation)
    {
        IOException? failure = null;
        try
        {
            operation.Effect();
        }
        catch (IOException thrown) when (operation.Completion is not null)
        {
            failure = thrown;
            volume.Faults.Report(thrown);
        }

        operation.Completion?.Complete(failure);
    }

    private readonly record struct Operation(Action Effect, DiskCompletion? Completion, bool IsFlush = false);
}
