using RaftKv.Classes;

namespace Samples;

public sealed record Job(long Id, string Payload, int Priority, int Attempts = 0);

public sealed record Delivery(Guid Token, Job Job, DateTimeOffset Until);

public sealed record Counts(long Added, int Ready, int Running, int Paused, long Done, long Dead);

[ClassVersion(1)]
public sealed class JobQueue
{
    public const int MaxAttempts = 3;

    private readonly PriorityQueue<Job, (long Rank, long Id)> _ready = new();
    private readonly Dictionary<Guid, (Job Job, long Timer)> _running = [];
    private readonly SortedDictionary<long, Job> _deadLetters = [];
    private long _added;
    private int _paused;
    private long _done;
    private long _dead;

    public long Add(string payload, int priority)
    {
        Offer(new Job(++_added, payload, priority));
        return _added;
    }

    // Hides the most urgent job from other workers for a time. A full queue must still hand out its jobs.
    [FreesMemory]
    public Delivery? Take(int seconds)
    {
        if (seconds is < 1 or > 3600)
            throw new CommandRefusedException("a job can be taken for 1 to 3600 seconds");
        if (!_ready.TryDequeue(out var job, out _))
            return null;
        job = job with { Attempts = job.Attempts + 1 };
        var token = Replicated.NewGuid();
        var until = Replicated.Time.GetUtcNow().AddSeconds(seconds);
        _running[token] = (job, Replicated.CallAt(until, () => Fail(token)));
        return new Delivery(token, job, until);
    }

    // False: the worker's time is over, and another one may have the job.
    [FreesMemory]
    public bool Complete(Guid token)
    {
        if (!_running.Remove(token, out var taken))
            return false;
        Replicated.Cancel(taken.Timer);
        _done++;
        return true;
    }

    [FreesMemory]
    public bool Fail(Guid token)
    {
        if (!_running.Remove(token, out var taken))
            return false;
        Replicated.Cancel(taken.Timer);
        var job = taken.Job;
        if (job.Attempts < MaxAttempts)
        {
            _paused++;
            Replicated.CallAt(Replicated.Time.GetUtcNow().AddSeconds(1 << job.Attempts), () => Retry(job));
            return true;
        }

        _dead++;
        _deadLetters.Add(job.Id, job);
        Replicated.Meter.CreateCounter<long>("jobs.dead").Add(1);
        return true;
    }

    [FreesMemory]
    public bool Reported(long id) => _deadLetters.Remove(id);

    [Query]
    public bool HasWork() => _ready.Count > 0;

    [Query]
    public Job? NextDeadLetter() => _deadLetters.Values.FirstOrDefault();

    [Query]
    public Counts Count() => new(_added, _ready.Count, _running.Count, _paused, _done, _dead);

    [Timer, FreesMemory]
    private void Retry(Job job)
    {
        _paused--;
        Offer(job);
    }

    private void Offer(Job job) => _ready.Enqueue(job, (-(long)job.Priority, job.Id));
}
