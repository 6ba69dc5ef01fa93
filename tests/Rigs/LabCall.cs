using Google.Protobuf;
using RaftKv.Etcd;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Exit;
using RaftKv.Sim.Checks.Etcd;

namespace RaftKv.Rigs;

/// <summary>A call of the etcd API without a network.</summary>
internal sealed class LabCall : Call
{
    private readonly Handoff<IMessage?> _requests = new(int.MaxValue);
    private readonly RaftKv.Etcd.Calls.Signal _resumed = new();
    private readonly Login? _login;
    private int _progress;

    public LabCall(
        EtcdServices member, IMessage request, Login? login, bool requiresLeader = false, string? path = null,
        ClientConnection? connection = null, bool isStalled = false, TimeSpan? timeout = null)
    {
        Timeout = timeout;
        Connection = connection ?? new ClientConnection();
        IsStalled = isStalled;
        _login = login;
        RequiresLeader = requiresLeader;
        Send(request);
        End = member.RunAsync(path ?? MethodPaths.Of(request), this);
    }

    /// <summary>Completes with the failure, if there is one.</summary>
    public Task<EtcdException?> End { get; }

    public List<IMessage> Responses { get; } = [];

    /// <summary>The number of responses at each flush.</summary>
    public List<int> Flushes { get; } = [];

    /// <summary>Whether the client has stopped reading.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Whether the client takes a few bytes all the time, so that a stalled flush is only slow.</summary>
    public bool IsTrickling { get; set; }

    public override TimeSpan? Timeout { get; }

    public override int Progress => IsTrickling ? ++_progress : _progress;

    public override string? Token => _login?.Token;

    public override string? CertificateName => Token is null ? _login?.User : null;

    public override ClientConnection Connection { get; }

    public override string Peer => "host:1";

    public override bool RequiresLeader { get; }

    public void Send(IMessage request) => _ = _requests.AddAsync(request, default).AsTask();

    /// <summary>Tells the member that no further request follows.</summary>
    public void EndRequests() => _ = _requests.AddAsync(null, default).AsTask();

    /// <summary>Lets a stalled client read again.</summary>
    public void Resume()
    {
        IsStalled = false;
        _resumed.Set();
    }

    protected override void Add(IMessage response) => Responses.Add(response);

    protected override async ValueTask<bool> SendAsync()
    {
        Flushes.Add(Responses.Count);
        return !IsStalled || await _resumed.TryWaitAsync(Cancellation);
    }

    protected override async ValueTask<IMessage?> ReceiveAsync(MessageParser parser)
    {
        while (_requests.Count == 0)
        {
            if (!await _requests.Added.TryWaitAsync(Cancellation))
                return null;
        }

        return _requests.Take() is { } request ? parser.ParseFrom(request.ToByteArray()) : null;
    }
}
