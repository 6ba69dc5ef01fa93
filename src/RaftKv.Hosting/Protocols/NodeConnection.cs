using RaftKv.Platform;
using RaftKv.Wire;

namespace RaftKv.Hosting.Protocols;

/// <summary>One connection of a <see cref="NetworkNode"/>. After the greeting, both directions work alike.</summary>
/// <param name="owner">All connections of the node.</param>
/// <param name="connection">The open connection.</param>
/// <param name="dialled">The name of the node that this one has dialled; null: it has accepted the connection.</param>
internal sealed class NodeConnection(NodeConnections owner, IConnection connection, string? dialled)
    : IConnectionHandler, ISender
{
    private readonly FrameReader _reader = new(dialled is null ? Greeting.MaxBytes : owner.Options.MaxBodyBytes);
    private (long Frames, int Bytes)? _atLastCheck;

    /// <summary>The peer's name; empty before its greeting.</summary>
    public string Name { get; private set; } = dialled ?? "";

    public string Address => connection.RemoteAddress;

    public bool IsAccepted => dialled is null;

    public bool IsOpen { get; private set; } = true;

    public int RunningHandlers { get; set; }

    /// <summary>The timestamp of the last bytes that have arrived.</summary>
    public long HeardAt { get; private set; } = owner.Time.GetTimestamp();

    /// <summary>The memory of an unfinished frame, and of frames that the peer has not read.</summary>
    public long BufferedBytes => (long)_reader.BufferedBytes + connection.UnsentBytes;

    public void Send(OutgoingFrame frame)
    {
        if (IsOpen && connection.Send(frame.Bytes))
            owner.LimitMemory(this);
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
        HeardAt = owner.Time.GetTimestamp();
        while (IsOpen && _reader.TryRead(ref bytes, out var frame))
        {
            if (Name.Length == 0)
                Greet(frame);
            else if (frame.Kind is FrameKind.PeerMessage or FrameKind.Request or FrameKind.Response)
                owner.Receive(this, frame);
            else if (frame.Kind == FrameKind.HelloReply)
                Close($"it refuses the connection: {Greeting.ReadRefusal(frame)}");
            else
                Close($"it has sent a frame of the kind {frame.Kind}");
        }

        if (_reader.Error is { } error)
            Close(error);
        else if (IsOpen)
            owner.LimitMemory(this);
    }

    public void Closed(string reason) => Close(problem: null);

    /// <summary>Closes the connection if its greeting or a frame has not advanced since the last call.</summary>
    public void CloseIfStalled()
    {
        var isUnfinished = Name.Length == 0 || _reader.BufferedBytes > 0;
        (long, int)? now = isUnfinished ? (_reader.FramesRead, Name.Length == 0 ? 0 : _reader.BufferedBytes) : null;
        if (now is not null && now == _atLastCheck)
            Close($"it has not finished its {(Name.Length == 0 ? "greeting" : "message")} in time (StallTimeout)");
        _atLastCheck = now;
    }

    /// <param name="problem">The reason for a warning; null: the end is usual.</param>
    public void Close(string? problem)
    {
        if (!IsOpen)
            return;
        IsOpen = false;
        connection.Dispose();
        owner.Remove(this, problem);
    }

    private void Greet(in Frame frame)
    {
        var greeting = Greeting.Read(frame);
        var problem = greeting switch
        {
            null => "the dialler speaks another protocol",
            _ when greeting.To != owner.Name => $"this is {owner.Name}, but the dialler expects {greeting.To}",
            _ when owner.IsServer(greeting.From) && !connection.MayBeServer =>
                $"the dialler calls itself {greeting.From}, but has no certificate of a server",
            _ => null,
        };
        if (problem is not null)
        {
            connection.Send(Greeting.Refusal(problem).Bytes);
            Close(problem);
            return;
        }

        (Name, _reader.MaxBodyBytes) = (greeting!.From, owner.Options.MaxBodyBytes);
        owner.Introduce(this);
    }
}
