using System.Globalization;
using System.Text.RegularExpressions;
using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>Joins the simulated connection of a client with a real <see cref="Backend"/>.</summary>
internal sealed partial class PostgresSession(PostgresHost host, SimConnection client) : IConnectionHandler, IDisposable
{
    private const string Cancelled = "57014";
    private const char Idle = 'I', Failed = 'E';

    /// <summary>The mean time between two <see cref="RequestSteps"/>.</summary>
    private static readonly TimeSpan _stepTime = TimeSpan.FromMicroseconds(300);

    private readonly RequestReader _reader = new();
    private readonly SqlRewriter _sql = new(host.Node.Time);
    private readonly SessionTimeouts _timeouts = new();
    private readonly RequestSteps _steps = new();

    /// <summary>The answers to the earlier steps. The server sends them at the end of the request.</summary>
    private readonly List<byte[]> _answers = [];
    private readonly Outbox _outbox = new(client, host.Node.Time);
    private Backend? _backend;
    private ITimer? _timeout;
    private DateTimeOffset _transactionStart;
    private DateTimeOffset _statementStart;
    private long _statementTimestamp;

    /// <summary>The state of the transaction after the last answer.</summary>
    private char _state = Idle;

    /// <summary>The error that the client gets in place of that of a cancelled statement.</summary>
    private byte[]? _timeoutError;
    private bool _hasListened;

    /// <summary>The number of the process, as the client knows it; null before the start.</summary>
    public int? Number { get; private set; }

    /// <summary>The number of the real process.</summary>
    public int Pid => _backend!.Pid;

    /// <summary>True while a statement waits for a lock. Its process is stopped.</summary>
    public bool IsWaiting { get; private set; }

    /// <summary>The name of the client's host.</summary>
    public string ClientName => client.RemoteAddress;

    /// <summary>The present transaction, or else the last one.</summary>
    public TransactionText Transaction { get; private set; } = new(0);

    public bool HasEnded { get; private set; }

    /// <summary>Like the real server, a session notices that its client is gone only after its statement.</summary>
    public bool CanProceed => !HasEnded && !IsInRequest && (_reader.Requests.Count > 0 || _reader.IsAtEnd);

    private bool IsInRequest => IsWaiting || !_steps.IsEmpty;

    private SimTime Clock => host.Node.Time;

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _reader.Add(bytes);
        host.Settle();
    }

    public void Closed(string reason)
    {
        _reader.Requests.Clear();
        Received([]);
    }

    /// <summary>Ends the session if the client has vanished without a word.</summary>
    public void CheckClient()
    {
        // A statement that is only late still arrives, also if its client has given up.
        if (client is { IsHalfOpen: true, Tcp: not { AwaitsLatePackets: true } })
            Closed("keep-alive");
    }

    /// <summary>Runs the next request, or ends the session.</summary>
    public void Proceed()
    {
        _timeout?.Dispose();
        if (!_reader.Requests.TryDequeue(out var request))
        {
            End();
        }
        else if (_backend is null)
        {
            Start(request[0]);
        }
        else
        {
            if (_state == Idle)
            {
                _transactionStart = Clock.GetUtcNow();
                Transaction = new TransactionText(client.Scheduler.NowTicks);
            }

            Transaction.Add(request);
            host.UsesTimeouts |= request.Exists(MentionsTimeout);
            _steps.Begin(request.Select(_sql.Rewrite), isInTransaction: _state != Idle);
            RunStep();
        }
    }

    /// <summary>Lets the present step run until it is answered, or waits for a lock.</summary>
    public void Resume()
    {
        _timeout?.Dispose();
        host.Control.SetClocks(_backend!.Pid, _transactionStart, _statementStart, Clock.GetUtcNow());
        IsWaiting = !host.Control.Run(_backend!, isStopped: IsWaiting);
        if (IsWaiting)
            LimitWait();
        else
            EndStep(_backend!.TakeAnswer());
    }

    /// <summary>Cancels a statement that waits for a lock. Other statements take no time.</summary>
    /// <param name="error">The client's error; null: the server's own.</param>
    public void Cancel(byte[]? error = null)
    {
        if (!IsWaiting)
            return;
        _timeoutError = error;
        _backend!.Send(Backend.Signal.Cancel);
        Resume();
    }

    /// <summary>Passes on what the sessions that have just run have sent with NOTIFY.</summary>
    public void DeliverNotifications()
    {
        if (!_hasListened || HasEnded || IsInRequest || _state != Idle)
            return;
        // The server sends pending notifications before it answers a Sync.
        var answer = host.Control.Ask(_backend!, Wire.Message('S', []));
        answer.RemoveAll(message => message[0] == 'Z');
        Answer(answer);
    }

    /// <summary>Ends the real process, without a word to the client.</summary>
    public void Dispose()
    {
        if (!HasEnded)
            _backend?.Dispose();
        (HasEnded, IsWaiting) = (true, false);
    }

    private static bool MentionsTimeout(byte[] message) =>
        Wire.Text(message).Contains("_timeout", StringComparison.OrdinalIgnoreCase);

    private void RunStep()
    {
        _statementStart = Clock.GetUtcNow();
        _statementTimestamp = Clock.GetTimestamp();
        var step = _steps.Take();
        _backend!.Send(step, isStep: !_steps.IsEmpty);
        Resume();
    }

    private void EndStep(List<byte[]> messages)
    {
        _answers.AddRange(messages);
        // A COPY that asks for rows ignores the Sync.
        if (_backend!.HasEnded || messages is [.., [(byte)'G', ..]])
            _steps.Clear();
        if (_steps.IsEmpty)
        {
            List<byte[]> answers = [.. _answers];
            _answers.Clear();
            Answer(answers);
        }
        else if (messages is [.., [(byte)'E', ..]])
        {
            _steps.SkipStatements();
            RunStep();
        }
        else
        {
            // Without a Sync, the question would begin a transaction that the client has just ended.
            var hasEndedTransaction = Wire.Text(messages[^1].AsSpan(Wire.Header)) is "COMMIT\0" or "ROLLBACK\0";
            if (host.UsesTimeouts && _steps.HasStatement)
                _answers.AddRange(_timeouts.Read(host.Control, _backend, isInRequest: !hasEndedTransaction));
            _timeout = After(host.Choose.Exponential("step", _stepTime), RunStep);
        }
    }

    private void End()
    {
        _timeout?.Dispose();
        Dispose();
        client.Dispose();
    }

    private void Start(byte[] message)
    {
        const int Rest = Wire.Header + sizeof(int);
        var version = Wire.NumberAt(message, Wire.Header);
        if (version is RequestReader.Ssl or RequestReader.Gss)
        {
            Send([(byte)'N']);
            return;
        }

        if (version is RequestReader.Cancel)
        {
            if (message.Length >= Rest + sizeof(int))
                host.Cancel(Wire.NumberAt(message, Rest));
            End();
            return;
        }

        var parameters = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (var pair in Wire.Text(message.AsSpan(Rest)).Split('\0').Chunk(2))
        {
            if (pair is not [not "" and var name, var value])
                continue;
            if (SessionTimeouts.Names.Contains(name))
                name = SessionTimeouts.Prefix + name;
            parameters[name] = name == "options" ? SqlRewriter.RewriteOptions(value) : value;
        }

        host.UsesTimeouts |= MentionsTimeout(message);
        if (parameters.ContainsKey("replication"))
            throw new UnsupportedProgramException(
                "The simulator does not support PostgreSQL's replication protocol. Poll a table, or use LISTEN.");
        (_backend, var greeting) = host.Control.Open(version, parameters);
        if (!_backend.HasEnded)
        {
            Number = host.Register(Pid);
            var seed = host.Choose.Choose("seed", int.MaxValue);
            host.Control.Ask(_backend, Wire.Query($"SELECT setseed({seed} / 2^31)"));
        }

        Answer(greeting);
    }

    private void Answer(List<byte[]> messages)
    {
        Send([.. messages.SelectMany(Translate)]);
        _timeoutError = null;
        if (_backend!.HasEnded)
        {
            End();
            return;
        }

        if (messages is not [.., [(byte)'Z' or (byte)'G', .., var state] last])
            return;
        // A COPY that asks for rows is in the middle of a transaction.
        _state = last[0] == 'Z' ? (char)state : 'T';
        if (host.UsesTimeouts && last[0] == 'Z' && _state != Failed)
            Send([.. _timeouts.Read(host.Control, _backend, isInRequest: false).SelectMany(Translate)]);
        if (_state != Idle && last[0] == 'Z' && _timeouts.Of(SessionTimeouts.OfIdleTransaction) is { } limit)
            _timeout = After(limit, EndIdleTransaction);
    }

    /// <summary>Replaces the numbers of real processes, which differ from run to run.</summary>
    private byte[] Translate(byte[] message)
    {
        var body = message.AsSpan(Wire.Header);
        switch ((char)message[0])
        {
            case 'K' or 'A':
                Wire.Number(host.NumberOf(Wire.NumberAt(body, 0))).CopyTo(body);
                if (message[0] == 'K')
                    body[sizeof(int)..].Fill(1); // the secret key for cancelling
                return message;
            case 'C':
                _hasListened |= body.StartsWith("LISTEN"u8);
                return message;
            case 'N' when Wire.Field(message, 'V') is not ("WARNING" or "NOTICE" or "INFO"):
                return []; // the log has real times
            case 'E' when Wire.Field(message, 'C') == Cancelled:
                return _timeoutError ?? message;
            case 'E' when Wire.Field(message, 'C') == "40P01":
                return Wire.Message('E', ProcessNumber().Replace(
                    Wire.Text(body), pid => $"{host.NumberOf(int.Parse(pid.Value, CultureInfo.InvariantCulture))}"));
            default:
                return message;
        }
    }

    private void LimitWait()
    {
        var forLock = _timeouts.Of(SessionTimeouts.OfLock);
        var forStatement = _timeouts.Of(SessionTimeouts.OfStatement) - Clock.GetElapsedTime(_statementTimestamp);
        var (limit, code, name) = forLock is null || forStatement <= forLock
            ? (forStatement, Cancelled, "statement")
            : (forLock, "55P03", "lock");
        var error = Wire.Error("ERROR", code, $"canceling statement due to {name} timeout");
        if (limit is { } time)
            _timeout = After(time, () => Cancel(error));
    }

    private void EndIdleTransaction()
    {
        Send(Wire.Error("FATAL", "25P03", "terminating connection due to idle-in-transaction timeout"));
        End();
    }

    private void Send(byte[] bytes) => _outbox.Send(bytes);

    private ITimer After(TimeSpan delay, Action action) => Clock.CreateTimer(
        _ =>
        {
            action();
            host.Settle(hasChanged: true);
        },
        null, new TimeSpan(Math.Max(delay.Ticks, 0)), Timeout.InfiniteTimeSpan);

    [GeneratedRegex(@"(?<=[Pp]rocess )\d{1,9}")]
    private static partial Regex ProcessNumber();
}
