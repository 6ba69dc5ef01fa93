using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>
/// One call of a client, as the services see it. They use it on the node's loop only. It is the only way to the client,
/// and counts every response in its <see cref="ExitQueue"/> until the connection has taken it.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal abstract class Call : IClientFlow, IWriteCaller
{
    private readonly CancellationTokenSource _ending = new();
    private EtcdException? _reason;
    private Reservation? _reservation;

    // Null until the call begins. The health check, which runs without the services, never has one.
    private CallSetup? _setup;

    /// <summary>Ends when the client has left, its deadline has passed, or the server ends the call.</summary>
    public CancellationToken Cancellation => _ending.Token;

    /// <summary>How long the client waits from the start of the call; <see langword="null"/>: without end.</summary>
    public virtual TimeSpan? Timeout => null;

    /// <summary>The failure that the client sees when its call was cancelled.</summary>
    public EtcdException Cancelled => _reason ?? EtcdException.Cancelled();

    /// <summary>The connection that the call shares with others.</summary>
    public abstract ClientConnection Connection { get; }

    /// <summary>The memory of the call's responses; <see langword="null"/> if it has needed none.</summary>
    public Reservation? Reserved => _reservation;

    /// <summary>The cold bytes that the call's next slice needs.</summary>
    public ColdReads Cold => field ??= new();

    /// <inheritdoc cref="ExitQueue.HasAmpleMemory"/>
    public bool HasAmpleMemory => Exit.HasAmpleMemory(Connection);

    /// <inheritdoc cref="ExitQueue.AllowanceOf"/>
    public long Allowance => Exit.AllowanceOf(Reservation);

    /// <summary>Changes whenever the client has taken a part of a response.</summary>
    public virtual int Progress => 0;

    object IClientFlow.Connection => Connection;

    bool IClientFlow.IsUnwanted => Cancellation.IsCancellationRequested;

    /// <summary>
    /// Whether the call must fail, although <see cref="Cancellation"/> may not have ended yet. Its login may be over or
    /// its client gone, so it must get no further data, and no lock.
    /// </summary>
    public bool IsEnding => _reason is not null;

    /// <summary>
    /// The <see cref="UserRules.Version"/> at which the token was last found valid; 0: never. It does not expire while
    /// a stream is open.
    /// </summary>
    public int TokenCheckedAt { get; set; }

    /// <summary>The permissions of the caller; <see langword="null"/>: all.</summary>
    /// <exception cref="EtcdException">The caller must log in.</exception>
    public Access? Access
    {
        get
        {
            var access = _setup!.LogIn(this);
            User = access?.Name ?? User;
            IsUnrestricted |= access is null or { IsAdministrator: true };
            return access;
        }
    }

    /// <summary>The version at which <see cref="CallAccess.PermitAsync"/> has last judged the call; 0: never.</summary>
    public int PermittedAt { get; set; }

    /// <summary>The rules that have permitted the call's write; <see langword="null"/> if it has none.</summary>
    public CallAccess? PermittedBy { get; set; }

    /// <summary>Why that write was not attempted again; <see langword="null"/> while it is permitted.</summary>
    public EtcdException? Denial { get; private set; }

    /// <summary>The user that <see cref="Access"/> has found. It stays if the call itself ends the login.</summary>
    public string? User { get; private set; }

    /// <summary>Whether <see cref="Access"/> has found that the caller may do everything.</summary>
    public bool IsUnrestricted { get; private set; }

    /// <summary>Describes the call in the audit log; <see langword="null"/>: the call is not logged.</summary>
    public string? Action { get; set; }

    /// <summary>The name in the client's certificate and its address, for the audit log.</summary>
    public virtual string Peer => "a client";

    /// <summary>The token that the client got from <c>Authenticate</c>; <see langword="null"/>: none.</summary>
    public abstract string? Token { get; }

    /// <summary>The name in the client's certificate. As in etcd, only gRPC has one.</summary>
    public virtual string? CertificateName => null;

    /// <summary>Whether the call must fail when this member knows no leader.</summary>
    public abstract bool RequiresLeader { get; }

    /// <summary>Whether a watch of this stream has begun in the past, as after a broken stream.</summary>
    public bool IsResumed { get; set; }

    /// <summary>The last responses of a stream when it is sent away; <see langword="null"/>: nothing.</summary>
    public ILastResponses? LastResponses { get; set; }

    /// <summary>Whether the call has surely proposed nothing, so that its client may repeat it elsewhere.</summary>
    public bool MayMove { get; set; }

    /// <inheritdoc cref="Method.IsStream"/>
    public bool IsStream => _setup is { IsStream: true };

    private ExitQueue Exit => _setup!.Exit;

    private Reservation Reservation => _reservation ??= new Reservation(Exit, this);

    /// <summary>Connects the call to the member's services, once its method is known.</summary>
    public void Begin(CallSetup setup) => _setup = setup;

    bool IWriteCaller.MayStill(KvRequest write)
    {
        Denial = PermittedBy?.WhyDeniedNow(write, this);
        return Denial is null;
    }

    /// <summary>Ends the call. The first reason counts.</summary>
    public void Cancel(EtcdException? reason = null)
    {
        _reason ??= reason;
        _ending.Cancel();
    }

    /// <summary>Like <see cref="Cancel"/>, for a cause that many calls may share. It may take a few turns.</summary>
    public void CancelSoon(EtcdException reason)
    {
        if (IsEnding)
            return;
        _reason = reason;
        if (_setup is null)
            Cancel();
        else
            _setup.Endings.Add(_ending.Cancel);
    }

    /// <inheritdoc cref="ReceiveAsync"/>
    public async ValueTask<T?> ReadAsync<T>(MessageParser<T> parser)
        where T : class, IMessage<T> => Cancellation.IsCancellationRequested ? null : (T?)await ReceiveAsync(parser);

    /// <summary>
    /// Waits until there is room for a response, and reserves it. Call this before building the response. It does
    /// nothing if the response is small, or if the call has a reservation.
    /// </summary>
    /// <exception cref="OperationCanceledException">The call was cancelled, or refused for lack of room.</exception>
    public async ValueTask ReserveAsync(AnswerSize size)
    {
        if (!await TryReserveAsync(size))
            throw new OperationCanceledException(Cancellation);
    }

    /// <summary>Like <see cref="ReserveAsync"/>, but returns false instead of throwing.</summary>
    public ValueTask<bool> TryReserveAsync(AnswerSize size) =>
        Exit.IsSmall(size) || _reservation is { IsHeld: true } ? new(true) : Exit.AdmitAsync(Reservation, size);

    /// <summary>
    /// Says how much memory a response takes that is still being built. It stays counted until the call ends, and
    /// <see cref="Write(IMessage)"/> need not measure it.
    /// </summary>
    /// <param name="bytes">The memory of all that the call has built.</param>
    /// <param name="isLong">Whether the response has more than a page.</param>
    /// <returns>Why the member cannot hold it; <see langword="null"/> if it can.</returns>
    public EtcdException? Hold(long bytes, bool isLong) =>
        _reservation is null && !isLong && bytes <= Exit.SmallBytes ? null : Reservation.Hold(bytes, isLong);

    /// <summary>Adds a response. <see cref="FlushAsync"/> or the end of the call sends it.</summary>
    /// <exception cref="EtcdException">A stream has reserved too little, and there is no room.</exception>
    public void Write(IMessage response)
    {
        if (_setup is not null && _reservation is not { IsMeasured: true })
        {
            var bytes = AnswerSize.MemoryOf(response);
            if (bytes > Exit.SmallBytes || _reservation is { IsHeld: true })
                Reservation.AddUnsent(bytes, mayRefuse: _setup.IsStream);
        }

        Add(response);
    }

    /// <summary>Adds any number of responses for which the call has reserved, with their memory.</summary>
    /// <remarks>If they exceed what was granted, they count as a turn, and leave the shared room alone.</remarks>
    public void Write(IReadOnlyList<WatchResponse> responses, long bytes, bool isOverdrawn)
    {
        if (isOverdrawn)
            Reservation.BeginTurn();
        Reservation.AddUnsent(bytes, mayRefuse: false);
        for (var i = 0; i < responses.Count; i++)
        {
            ShareValues(responses[i]);
            Add(responses[i]);
        }
    }

    /// <summary>
    /// Sends the responses so far. Completes when the client's connection has taken them, so a slow client slows only
    /// its own call.
    /// </summary>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public async ValueTask FlushAsync()
    {
        if (!await TryFlushAsync())
            throw new OperationCanceledException(Cancellation);
    }

    /// <summary>Like <see cref="FlushAsync"/>, but returns false instead of throwing.</summary>
    public ValueTask<bool> TryFlushAsync() => _reservation is { IsHeld: true } ? SendCountedAsync(null) : SendAsync();

    /// <summary>Sends a response at once. See <see cref="FlushAsync"/>.</summary>
    public ValueTask WriteAsync(IMessage response)
    {
        Write(response);
        return FlushAsync();
    }

    /// <summary>Sends a long list, after <see cref="Hold"/>. It is never converted or encoded as a whole.</summary>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public async ValueTask WriteListAsync(ListResponse list)
    {
        if (!await (_reservation is { IsHeld: true } ? SendCountedAsync(list) : SendAsync(list)))
            throw new OperationCanceledException(Cancellation);
    }

    /// <summary>Sends the counted responses that the method has left unsent.</summary>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public ValueTask FinishAsync()
    {
        if (_reservation is not { HasUnsent: true } reservation)
            return default;
        ReleaseRequest();
        if (!TrySendAfterEnd(reservation))
            return FlushAsync();
        reservation.BeginSending();
        _reservation = null;
        return default;
    }

    /// <summary>
    /// Ends a call whose client must come again, on another connection or with another login. Every such cause ends a
    /// call in this way, so that none skips its <see cref="LastResponses"/>.
    /// </summary>
    public void SendAway(EtcdException reason)
    {
        if (LastResponses is { } last && !IsEnding)
            last.Begin(reason);
        else
            CancelSoon(reason);
    }

    /// <summary>Calls <see cref="SendAway"/> when an event happens, until the result is disposed.</summary>
    public CancellationTokenRegistration SendAwayOn(Func<EtcdException> reason, CancellationToken happening) =>
        happening.Register(() => SendAway(reason()));

    /// <summary>
    /// Receives and sends at the same time. A failure of one side cancels the other. Both have ended when this returns,
    /// because the server gives the call's buffers to the next call of the connection. Both should return when the call
    /// is cancelled: exceptions cost more than all else when thousands of streams end together.
    /// </summary>
    public async Task RunDuplexAsync(Func<Task> receive, Func<Task> send)
    {
        Exception? first = null;
        var (receiving, sending) = (RunAsync(receive), RunAsync(send));
        await receiving;
        await sending;
        if (first is not null)
            ExceptionDispatchInfo.Throw(first);

        async Task RunAsync(Func<Task> side)
        {
            try
            {
                await side();
            }
#pragma warning disable CA1031 // It is thrown again when both sides have ended.
            catch (Exception failure)
#pragma warning restore CA1031
            {
                first ??= failure;
                Cancel();
            }
        }
    }

    /// <summary>Reads the next request.</summary>
    /// <returns><see langword="null"/> when the client sends no more, or when the call is cancelled.</returns>
    /// <exception cref="EtcdException">The request is malformed or too large.</exception>
    protected abstract ValueTask<IMessage?> ReceiveAsync(MessageParser parser);

    /// <summary>Keeps a response for <see cref="SendAsync()"/>, or for the end of the call.</summary>
    protected abstract void Add(IMessage response);

    /// <summary>Sends the responses so far, and waits until the connection has taken them.</summary>
    /// <returns>False if the call is cancelled.</returns>
    protected abstract ValueTask<bool> SendAsync();

    /// <summary>Like <see cref="SendAsync()"/>, for a list. A real connection sends it in chunks.</summary>
    protected virtual ValueTask<bool> SendAsync(ListResponse list)
    {
        Add(list.ToMessage());
        return SendAsync();
    }

    /// <summary>Frees the memory of a long request whose method has ended. Its answer may wait for long.</summary>
    protected virtual void ReleaseRequest()
    {
    }

    /// <summary>Offers to send the last responses together with the status, which saves a flush.</summary>
    /// <returns>True if the subclass does so. It disposes the reservation on the loop when they have left.</returns>
    protected virtual bool TrySendAfterEnd(Reservation reservation) => false;

    private void ShareValues(WatchResponse response)
    {
        for (var i = 0; i < response.Events.Count; i++)
        {
            var change = response.Events[i];
            Reservation.ShareValue(change.Kv.Value.Memory);
            if (change.PrevKv is { } previous)
                Reservation.ShareValue(previous.Value.Memory);
        }
    }

    private async ValueTask<bool> SendCountedAsync(ListResponse? list)
    {
        Reservation.BeginSending();
        try
        {
            return await (list is null ? SendAsync() : SendAsync(list));
        }
        finally
        {
            Reservation.EndSending();
        }
    }
}
