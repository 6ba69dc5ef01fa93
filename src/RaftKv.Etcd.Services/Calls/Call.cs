using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using RaftKv.Etcd.Users;

namespace RaftKv.Etcd.Calls;

/// <summary>One call of a client, as the services see it. They use it on the node's loop only.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token is used after the end.")]
internal abstract class Call
{
    private readonly CancellationTokenSource _ending = new();
    private EtcdException? _reason;

    /// <summary>Ends when the client has left, its deadline has passed, or the server ends the call.</summary>
    public CancellationToken Cancellation => _ending.Token;

    /// <summary>The failure that the client sees when its call was cancelled.</summary>
    public EtcdException Cancelled => _reason ?? EtcdException.Cancelled();

    /// <summary>Finds out what the caller may do. <see cref="EtcdServices"/> sets it.</summary>
    public Func<Call, Access?>? LogIn { private get; set; }

    /// <summary>Paces <see cref="CancelSoon"/>. <see cref="EtcdServices"/> sets it.</summary>
    public EndingQueue? Endings { protected get; set; }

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
            var access = LogIn!(this);
            User = access?.Name ?? User;
            IsUnrestricted |= access is null or { IsAdministrator: true };
            return access;
        }
    }

    /// <summary>The version at which <see cref="CallAccess.PermitAsync"/> has last judged the call; 0: never.</summary>
    public int PermittedAt { get; set; }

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
        if (Endings is null)
            Cancel();
        else
            Endings.Add(_ending.Cancel);
    }

    /// <inheritdoc cref="ReceiveAsync"/>
    public async ValueTask<T?> ReadAsync<T>(MessageParser<T> parser)
        where T : class, IMessage<T> => (T?)await ReceiveAsync(parser);

    /// <summary>Adds a response. <see cref="FlushAsync"/> or the end of the call sends it.</summary>
    public abstract void Write(IMessage response);

    /// <summary>
    /// Sends the responses so far. Completes when the client's connection has room for more, so a slow client slows
    /// only its own call.
    /// </summary>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public abstract ValueTask FlushAsync();

    /// <summary>Sends a response at once. See <see cref="FlushAsync"/>.</summary>
    public ValueTask WriteAsync(IMessage response)
    {
        Write(response);
        return FlushAsync();
    }

    /// <summary>Adds keys to a list of a response, and adds the response.</summary>
    public void Write(IMessage response, ICollection<Protocol.KeyValue> list, IEnumerable<Protocol.KeyValue> keys)
    {
        foreach (var key in keys)
            list.Add(key);
        Write(response);
    }

    /// <summary>Sends a long list. A real connection sends it in chunks, so it is never encoded as a whole.</summary>
    /// <param name="response">The response without its keys.</param>
    /// <param name="list">Its empty list for them.</param>
    /// <param name="field">The number of that list's field.</param>
    /// <param name="keys">The keys. Any thread may enumerate them, and more than once.</param>
    public virtual ValueTask WriteListAsync(
        IMessage response, ICollection<Protocol.KeyValue> list, int field, IEnumerable<Protocol.KeyValue> keys)
    {
        Write(response, list, keys);
        return FlushAsync();
    }

    /// <summary>Lets the call fail when an event happens, until the result is disposed.</summary>
    public CancellationTokenRegistration FailOn(Func<EtcdException> reason, CancellationToken happening) =>
        happening.Register(() => Cancel(reason()));

    /// <summary>Like <see cref="FailOn"/>, with <see cref="CancelSoon"/>.</summary>
    public CancellationTokenRegistration FailSoonOn(Func<EtcdException> reason, CancellationToken happening) =>
        happening.Register(() => CancelSoon(reason()));

    /// <summary>
    /// Receives and sends at the same time. A failure of one side cancels the other. Both have ended when this returns,
    /// because the server gives the call's buffers to the next call of the connection.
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
    /// <returns><see langword="null"/> when the client sends no more.</returns>
    /// <exception cref="EtcdException">The request is malformed or too large.</exception>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    protected abstract ValueTask<IMessage?> ReceiveAsync(MessageParser parser);
}
