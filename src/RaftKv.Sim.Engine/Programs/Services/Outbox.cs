using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Sends the answers of a ready-made server, and keeps those for which the connection has no room.</summary>
internal sealed class Outbox(SimConnection client, TimeProvider clock)
{
    private static readonly TimeSpan _retry = TimeSpan.FromMilliseconds(10);

    private readonly Queue<byte[]> _unsent = [];

    public void Send(byte[] bytes)
    {
        RunValues.Record(client.Scheduler, client.Scheduler.Current!, "sends", bytes);
        _unsent.Enqueue(bytes);
        if (_unsent.Count == 1)
            Flush();
    }

    private void Flush()
    {
        while (_unsent.TryPeek(out var next) && (client.Send(next) || !client.IsOpen))
            _unsent.Dequeue();
        if (_unsent.Count > 0)
            _ = clock.CreateTimer(_ => Flush(), null, _retry, Timeout.InfiniteTimeSpan);
    }
}
