using RaftKv.Etcd.Protocol;

namespace RaftKv.Torture.Loads;

/// <summary>Reads a snapshot steadily on a slow link. A round waits for the next bytes.</summary>
internal sealed class SlowBackup(Target target) : Bystander("backup", pause: TimeSpan.Zero)
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(20);

    private readonly LoadClient _client = new(
        target with { Path = "/etcdserverpb.Maintenance/Snapshot" }, Behaviour.ReadsSlowly,
        new Workload(new SnapshotRequest()), calls: 1);

    private Task _reading = Task.CompletedTask;
    private volatile bool _hasLeft;

    /// <summary>Waits for the first bytes. The member indexes its whole store before it sends them.</summary>
    public override Task OpenAsync()
    {
        _reading = ReadAsync();
        return RunRoundAsync();
    }

    public override async ValueTask DisposeAsync()
    {
        _hasLeft = true;
        await Task.WhenAny(_reading);
        _client.Dispose();
    }

    protected override async Task RunRoundAsync()
    {
        var before = _client.Answers.Bytes;
        while (_client.Answers.Bytes == before && !_reading.IsCompleted)
            await Task.Delay(_interval);
        if (_reading.IsCompleted)
            await _reading;
    }

    /// <summary>Goes on by itself, so that the backup never stalls while the trial does something else.</summary>
    private async Task ReadAsync()
    {
        while (!_hasLeft && !_client.IsDone)
        {
            _client.Step();
            await Task.Delay(_interval);
        }

        if (_client.IsDone && !_client.WasAnswered)
            throw new IOException($"the backup ends after {_client.Answers}");
    }
}
