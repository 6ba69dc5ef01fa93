using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Server;
using RaftKv.Sim.Checks;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Clients;

/// <summary>
/// Gives a state machine the asynchronous form, with a drawn delay before and after each call. Its state outlasts a
/// restart, like one on a disk. It fails the seed if two calls overlap, if a batch is interrupted, or if the state
/// gets a command twice.
/// </summary>
/// <param name="last">The machine of the last run; null: there was none.</param>
/// <param name="createEmpty">Creates the initial state.</param>
/// <param name="platform">The node's platform.</param>
/// <param name="drawDelay">Draws a delay.</param>
[SuppressMessage("ApiDesign", "RS0030", Justification = "Streams in memory, and one that stays on the loop.")]
internal sealed class SlowMachine<TResult>(
    SlowMachine<TResult>? last, Func<IStateMachine<TResult>> createEmpty, NodePlatform platform,
    Func<TimeSpan> drawDelay) : IAsyncStateMachine<TResult>, IDisposable
{
    private const string Query = "a query";

    private LogIndex _applied = last?._applied ?? LogIndex.Zero;
    private string? _runningCall;
    private bool _hasOpenCut;
    private bool _isInBatch;

    public IStateMachine<TResult> State { get; private set; } = last?.State ?? createEmpty();

    /// <summary>Called for each command that is not the first of its batch.</summary>
    public Action? BatchGrows { get; init; }

    /// <summary>While this is true, all calls but queries wait.</summary>
    public Func<bool> IsDiskFull { get; init; } = static () => false;

    public bool WaitsForDiskSpace { get; private set; }

    public ulong StateHash => State.StateHash;

    /// <summary>Draws no delay, a short one, or in one of so many calls one that is up to the longest.</summary>
    public static TimeSpan DrawDelay(IDecisions choose, int callsPerLongOne, TimeSpan longest)
    {
        if (choose.Choose("long call", callsPerLongOne) == callsPerLongOne - 1)
            return choose.Between("delay of a long call", TimeSpan.Zero, longest);
        return TimeSpan.FromMilliseconds(choose.Choose("delay of a call", 3));
    }

    public string? WhyUnreadable(ReadOnlyMemory<byte> command) => State.WhyUnreadable(command);

    public async ValueTask ClearAsync(CancellationToken cancellationToken) => await CallAsync(
        "a clearing", async () => (State, _applied) = (createEmpty(), LogIndex.Zero), cancellationToken);

    public ValueTask<TResult> ApplyAsync(
        LogIndex index, ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        CallAsync("an apply", async () => Apply(index, command), cancellationToken);

    public ValueTask EndBatchAsync(CancellationToken cancellationToken)
    {
        RequireIdle("the end of a batch");
        Require(_isInBatch, "a batch ends without a command");
        _isInBatch = false;
        return ValueTask.CompletedTask;
    }

    public ValueTask<TResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken)
    {
        RequireNoBatch("a query");
        return CallAsync(Query, async () => State.Query(query), cancellationToken);
    }

    public async ValueTask<Stream> CutAsync(CancellationToken cancellationToken)
    {
        RequireNoOpenCut("a cut");
        RequireNoBatch("a cut");
        var content = await CallAsync("a cut", async () => WriteState(), cancellationToken);
        _hasOpenCut = true;
        return new CutStream(this, content);
    }

    public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        RequireNoOpenCut("a restore");
        RequireNoBatch("a restore");
        await CallAsync("a restore", ReplaceAsync, cancellationToken);

        async Task<bool> ReplaceAsync()
        {
            using var content = new MemoryStream();
            await snapshot.CopyToAsync(content, cancellationToken);
            var restore = State.BeginRestore();
            restore.Read(content.ToArray());
            restore.Complete();
            _applied = LogIndex.Zero;
            return true;
        }
    }

    public void Dispose()
    {
        RequireNoOpenCut("the stop");
        RequireIdle("the stop");
    }

    private TResult Apply(LogIndex index, ReadOnlyMemory<byte> command)
    {
        Require(index > _applied, $"entry {index} is applied to a state that has entry {_applied}");
        _applied = index;
        if (_isInBatch)
            BatchGrows?.Invoke();
        _isInBatch = true;
        return State.Apply(index, command);
    }

    private byte[] WriteState()
    {
        var content = new ArrayBufferWriter<byte>();
        using var cut = State.Cut();
        while (cut.WriteNext(content))
            continue;
        return content.WrittenSpan.ToArray();
    }

    private async ValueTask<T> CallAsync<T>(string name, Func<Task<T>> work, CancellationToken cancellationToken)
    {
        RequireIdle(name);
        _runningCall = name;
        try
        {
            await Task.Delay(drawDelay(), platform.Time, cancellationToken);
            while (WaitsForDiskSpace = name != Query && IsDiskFull())
                await Task.Delay(TimeSpan.FromMilliseconds(200), platform.Time, cancellationToken);
            var result = await work();
            await Task.Delay(drawDelay(), platform.Time, cancellationToken);
            return result;
        }
        finally
        {
            _runningCall = null;
        }
    }

    private void RequireIdle(string call) => Require(_runningCall is null, $"{call} overlaps {_runningCall}");

    private void RequireNoBatch(string call) => Require(!_isInBatch, $"{call} begins within a batch");

    private void RequireNoOpenCut(string call) => Require(!_hasOpenCut, $"{call} begins while a cut is still read");

    /// <summary>Throws on the loop, because the exception of a call may reach nobody.</summary>
    private void Require(bool holds, string otherwise)
    {
        if (!holds)
            platform.Loop.Post(_ => throw Promise.OrderOfCalls.Broken(otherwise), null);
    }

    private sealed class CutStream(SlowMachine<TResult> machine, byte[] content) : MemoryStream(content)
    {
        protected override void Dispose(bool disposing)
        {
            machine.RequireIdle("the end of a cut");
            machine._hasOpenCut = false;
            base.Dispose(disposing);
        }
    }
}
