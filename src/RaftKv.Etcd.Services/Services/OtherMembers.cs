using System.Buffers.Binary;
using System.Text;
using RaftKv.Consensus;
using RaftKv.Server;
using RaftKv.Wire;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Asks the other members where their etcd API is, and whether they have applied a revision, and answers them.
/// </summary>
internal sealed class OtherMembers
{
    /// <summary>Answers an empty request with the URL. <c>raftkv client</c> asks for it, too.</summary>
    public static readonly ServiceId Service = new(2379);

    private readonly Store _store;
    private readonly TimeSpan _timeout;
    private readonly ReadOnlyMemory<byte> _own;
    private readonly MemberChannels _channels;
    private readonly Dictionary<string, string> _urls = [];

    /// <param name="store">This member's store.</param>
    /// <param name="own">The URL of this member's etcd API.</param>
    public OtherMembers(Store store, string own)
    {
        (_store, _own) = (store, Encoding.UTF8.GetBytes(own));
        _timeout = store.AttemptTimeout;
        _channels = store.Node.ChannelsOf(GroupId.First);
        store.Node.Serve(Service, (_, request) => AnswerAsync(request));
        store.Replica.Notices.Changed += ForgetFormerAddresses;
    }

    /// <summary>Finds the URL of a member's etcd API.</summary>
    /// <returns>The last known one, without waiting for the member; empty if it has never told one.</returns>
    public async Task<string> FindUrlAsync(Member member)
    {
        var asked = AskUrlAsync(member);
        return _urls.TryGetValue(member.Address, out var known) ? known : await asked;
    }

    /// <summary>Whether a member answers a small request in time.</summary>
    public async Task<bool> AnswersAsync(Member member) => await AskAsync(member, default) is not null;

    /// <summary>Waits until all members that respond have applied a revision.</summary>
    public async Task ReachAsync(long revision)
    {
        var request = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(request, revision);
        var raft = _store.Replica.Raft;
        // The peer URL of a lone member may lead nowhere, so no member dials itself.
        var others = raft.Configuration.Members.Where(member => member.Id != raft.Id);
        var answers = others.Select(member => AskAsync(member, request)).ToArray();
        await AnswerAsync(request);
        foreach (var answer in answers)
            await answer;
    }

    private void ForgetFormerAddresses()
    {
        var present = _store.Replica.Raft.Configuration.Members.Select(member => member.Address);
        foreach (var address in _urls.Keys.Except(present).ToArray())
            _urls.Remove(address);
    }

    private async Task<string> AskUrlAsync(Member member) =>
        await AskAsync(member, default) is { } answer
            ? _urls[member.Address] = Encoding.UTF8.GetString(answer.Span)
            : "";

    /// <returns>Null if the member does not respond, lacks the etcd API, or belongs to another cluster.</returns>
    private Task<ReadOnlyMemory<byte>?> AskAsync(Member member, ReadOnlyMemory<byte> request) =>
        _channels.AskAsync(member, Service, request, _timeout);

    /// <summary>Answers with the URL, after this member has applied the revision that the request may name.</summary>
    private async Task<ReadOnlyMemory<byte>> AnswerAsync(ReadOnlyMemory<byte> request)
    {
        if (!BinaryPrimitives.TryReadInt64LittleEndian(request.Span, out var revision))
            return _own;
        using var patience = new CancellationTokenSource(_timeout, _store.Platform.Time);
        try
        {
            await _store.ReachAsync(revision, patience.Token);
        }
        catch (OperationCanceledException)
        {
            // The other member has stopped waiting, too.
        }

        return _own;
    }
}
