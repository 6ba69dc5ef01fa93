using System.Text;
using RaftKv.Client;
using RaftKv.KeyValue;
using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>A client host with one Clerk.</summary>
internal sealed class KvClient
{
    private readonly Scheduler _scheduler;
    private readonly Func<NodePlatform, Clerk> _open;
    private NodePlatform? _platform;

    public KvClient(SimWorld world, int number, Func<NodePlatform, Clerk> open)
    {
        (_scheduler, _open) = (world.Scheduler, open);
        Number = number;
        Host = world.AddNode($"c{number}", platform =>
        {
            _platform = platform;
            Clerk = open(platform);
        });
    }

    /// <summary>The number of the client, from 1. Histories and values contain it.</summary>
    public int Number { get; }

    public SimNode Host { get; }

    /// <summary>The Clerk. Use it on the host's loop.</summary>
    public Clerk Clerk { get; private set; } = null!;

    /// <summary>The client's clock.</summary>
    public TimeProvider Time => _platform!.Time;

    /// <summary>Creates another Clerk with its own session. Call this on the host's loop.</summary>
    public Clerk OpenAnother() => _open(_platform!);

    /// <summary>Starts an operation. An exception fails the scenario.</summary>
    public KvJob Begin(Func<Task> work)
    {
        var job = new KvJob();
        Host.Post(() => _ = RunAsync(job, work));
        return job;
    }

    public KvJob BeginPut(string key, string value) => Begin(async () => await Clerk.PutAsync(key, value));

    private async Task RunAsync(KvJob job, Func<Task> work)
    {
        try
        {
            await work();
            job.IsDone = true;
        }
        catch (Exception failure)
        {
            _scheduler.Fail((SimLoop)_platform!.Loop, failure);
        }
    }
}

/// <summary>An operation that a client has started.</summary>
internal sealed class KvJob
{
    public bool IsDone { get; set; }
}

/// <summary>A read that a client has started.</summary>
internal sealed class KvRead
{
    public KvJob? Job { get; set; }

    public KvResult Result { get; set; }

    public bool IsDone => Job is { IsDone: true };

    /// <summary>The value as text.</summary>
    public string? Text => Result.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null;
}
