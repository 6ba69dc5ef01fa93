using RaftKv.Consensus;

namespace RaftKv.Server;

/// <summary>
/// Committed commands that an <see cref="IAsyncStateMachine{TResult}"/> applies in one visit to the thread pool. The
/// loop fills the batch before that, and takes the results after it.
/// </summary>
internal sealed class CommandBatch<TResult>
{
    /// <summary>The results of more commands would cost the loop a long turn.</summary>
    private const int MostCommands = 256;

    /// <summary>Callers and queries wait for the end of a batch, so no command begins after this time.</summary>
    private static readonly TimeSpan _longest = TimeSpan.FromMilliseconds(10);

    private readonly List<LogEntry> _commands = [];
    private readonly Queue<TResult> _results = [];

    public bool IsFull => _commands.Count >= MostCommands;

    /// <summary>How many commands are applied, but their results are not taken yet.</summary>
    public int ResultCount => _results.Count;

    public void Add(in LogEntry command) => _commands.Add(command);

    public TResult TakeResult() => _results.Dequeue();

    /// <summary>Applies the first command, and as many further ones as the time allows.</summary>
    public async ValueTask<bool> ApplyAsync(
        IAsyncStateMachine<TResult> machine, TimeProvider time, CancellationToken stopping)
    {
        var began = time.GetTimestamp();
        foreach (var command in _commands)
        {
            try
            {
                _results.Enqueue(await machine.ApplyAsync(command.Index, command.Data, stopping));
            }
            catch (Exception failure)
            {
                FailedEntry.Mark(failure, command.Index);
                throw;
            }

            stopping.ThrowIfCancellationRequested();
            if (time.GetElapsedTime(began) >= _longest)
                break;
        }

        await machine.EndBatchAsync(stopping);
        return true;
    }
}
