namespace RaftKv.KeyValue;

/// <summary>
/// Does the long work on the instance of a class outside the loop, one job after the other. The replica applies nothing
/// meanwhile, so each job sees the state of the moment at which it was added. Without a server, jobs run at once.
/// </summary>
internal sealed class ClassWorker
{
    private readonly Queue<(Action Job, Action Done)> _jobs = [];

    /// <summary>Raised with the cause of each job that is added. Commands wait until <see cref="Idle"/>.</summary>
    public event Action<string>? Pausing;

    /// <summary>Raised when the last job is done.</summary>
    public event Action? Idle;

    /// <summary>Raised when a job has thrown. The worker stays busy for good.</summary>
    public event Action<Exception>? Failed;

    /// <inheritdoc cref="ClassServing.RunOnWorker"/>
    public Func<Action, Task>? RunOnWorker { get; set; }

    public bool IsBusy => _jobs.Count > 0;

    /// <param name="job">Runs on any thread.</param>
    /// <param name="done">Runs on the loop, before the next job.</param>
    /// <param name="cause">Names the job in the log of a long pause; empty if it does no work.</param>
    public void Add<T>(Func<T> job, Action<T> done, string cause = "queries")
    {
        if (RunOnWorker is null)
        {
            done(job());
            return;
        }

        Pausing?.Invoke(cause);
        T result = default!;
        _jobs.Enqueue((() => result = job(), () => done(result)));
        if (_jobs.Count == 1)
            RunAll(RunOnWorker);
    }

    /// <summary>Completes when the jobs that were added so far are done.</summary>
    public Task DrainAsync()
    {
        var drained = new TaskCompletionSource<bool>();
        Add(() => true, drained.SetResult, cause: "");
        return drained.Task;
    }

    /// <summary>Runs a job that does not touch the instance, so that nobody waits for it.</summary>
    public async Task RunInParallelAsync(Action job)
    {
        if (RunOnWorker is null)
            job();
        else
            await RunOnWorker(job);
    }

    private async void RunAll(Func<Action, Task> runOnWorker)
    {
        try
        {
            while (_jobs.TryPeek(out var next))
            {
                await runOnWorker(next.Job);
                next.Done();
                _jobs.Dequeue();
            }
        }
        catch (Exception fault)
        {
            Failed?.Invoke(fault);
            return;
        }

        Idle?.Invoke();
    }
}
