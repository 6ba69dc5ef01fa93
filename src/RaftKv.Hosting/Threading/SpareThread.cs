namespace RaftKv.Hosting.Threading;

/// <summary>A thread for work that may block for ever. It begins with a job, and ends when it is idle.</summary>
internal sealed class SpareThread(string name)
{
    private static readonly TimeSpan _longestIdle = TimeSpan.FromSeconds(30);

    private readonly object _gate = new();
    private readonly Queue<Task> _jobs = [];
    private bool _isAlive;

    /// <summary>Begins a job after the earlier ones.</summary>
    public Task Run(Action work)
    {
        lock (_gate)
        {
            if (!_isAlive)
                new Thread(RunJobs) { Name = name, IsBackground = true }.UnsafeStart();
            _isAlive = true;
            Monitor.Pulse(_gate);
            var job = new Task(work);
            _jobs.Enqueue(job);
            return job;
        }
    }

    private void RunJobs()
    {
        while (Take() is { } job)
            job.RunSynchronously(TaskScheduler.Default);
    }

    private Task? Take()
    {
        lock (_gate)
        {
            if (_jobs.Count == 0)
                Monitor.Wait(_gate, _longestIdle);
            _isAlive = _jobs.TryDequeue(out var job);
            return job;
        }
    }
}
