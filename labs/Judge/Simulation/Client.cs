using RaftKv.Linearizability;
using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Labs.Simulation;

/// <summary>A client of the service. It has one request at a time, and tries server after server with it.</summary>
internal sealed class Client
{
    private static readonly TimeSpan _firstTimeout = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan _longestTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _pauseAfterRefusal = TimeSpan.FromMilliseconds(30);

    private readonly int _id;
    private readonly Cluster _cluster;
    private readonly History _history;
    private TaskCompletionSource _answered = new();
    private TimeProvider _time = null!;
    private ITimer? _timer;
    private TimeSpan _timeout;
    private int _server;
    private int _sequence;
    private HistoryCall<KvInput, KvOutput>? _call;

    public Client(int id, Cluster cluster, History history)
    {
        (_id, _cluster, _history, _server) = (id, cluster, history, id);
        Node = cluster.World.AddNode($"c{id}", platform => _time = platform.Time);
        Node.MessageHandler = (sender, message) => Receive(sender, (Answer)message);
    }

    public SimNode Node { get; }

    /// <summary>The request without an answer; null: none.</summary>
    public KvRequest? Open { get; private set; }

    /// <summary>Whether the next answer is lost, so that the client sends a request that has taken effect.</summary>
    public bool LosesNextAnswer { get; set; }

    /// <summary>Begins a request on the client's loop, unless one is open.</summary>
    /// <returns>A task that ends with the answer.</returns>
    public Task Begin(KvOperation operation, string key)
    {
        if (Open is not null)
            return Task.CompletedTask;
        _sequence++;
        // No two writes have the same value, so a read shows which writes it has seen.
        var value = operation == KvOperation.Get ? "" : $"({_id}.{_sequence})";
        Open = new KvRequest(_id, _sequence, operation, key, value);
        _call = _history.Call(Open);
        _timeout = _firstTimeout;
        _answered = new TaskCompletionSource();
        Send();
        return _answered.Task;
    }

    private void Send()
    {
        Node.Send(_cluster.Node(_server), Open!);
        After(_timeout, () =>
        {
            _timeout = TimeSpan.FromTicks(Math.Min(_timeout.Ticks * 2, _longestTimeout.Ticks));
            SendToNextServer();
        });
    }

    private void SendToNextServer()
    {
        _server = (_server % _cluster.All.Count) + 1;
        Send();
    }

    private void After(TimeSpan delay, Action action)
    {
        _timer?.Dispose();
        _timer = _time.CreateTimer(_ => action(), null, delay, Timeout.InfiniteTimeSpan);
    }

    private void Receive(SimNode sender, Answer answer)
    {
        if (Open is not { } request || answer.Request.Sequence != request.Sequence)
            return;
        if (answer.Value is null)
        {
            if (sender == _cluster.Node(_server))
                After(_pauseAfterRefusal, SendToNextServer);
        }
        else if (LosesNextAnswer)
        {
            LosesNextAnswer = false;
        }
        else
        {
            Complete(answer);
        }
    }

    private void Complete(Answer answer)
    {
        _timer?.Dispose();
        Open = null;
        _history.Return(_call!, answer);
        _answered.SetResult();
    }
}
