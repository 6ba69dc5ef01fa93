using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;
using RaftKv.Consensus;

namespace RaftKv.Wire;

/// <summary>Encodes requests of administrators as frame bodies. The responses are the same as for commands.</summary>
internal static class AdministrationCodec
{
    /// <summary>Enough changes to replace every member of the largest cluster at once.</summary>
    private const int MaxChanges = 2 * Configuration.MaxMembers;

    private static readonly MessageParser<Protocol.Administration> _parser =
        Protocol.Administration.Parser.WithDiscardUnknownFields(true);

    /// <summary>Creates the frame of a request.</summary>
    public static ReadOnlySpan<byte> Write(
        FrameWriter frames, ulong correlation, AdministrationRequest request, GroupId group = default)
    {
        Protocol.Administration message = request switch
        {
            TransferRequest transfer => new() { Transfer = new() { Successor = transfer.Successor.Value } },
            MembershipRequest membership => new() { Membership = ToProtocol(membership) },
            StatusRequest status =>
                new() { Status = new() { WaitMs = int.CreateSaturating(status.Wait.TotalMilliseconds) } },
            SnapshotRequest read => new() { ReadSnapshot = ToProtocol(read) },
        };
        return Body.Write(
            frames, FrameKind.Request, correlation, message, new Route(ServiceId.Administration, group));
    }

    /// <summary>Decodes a request.</summary>
    public static bool TryRead(
        ReadOnlySpan<byte> body, [NotNullWhen(true)] out AdministrationRequest? request,
        [NotNullWhen(false)] out string? error)
    {
        request = null;
        var changes = 0;
        if (!EncodedFields.TryReadOnly(body, out var field, out var content)
            || (field == Protocol.Administration.MembershipFieldNumber
                && !EncodedFields.TryCount(content, Protocol.Membership.ChangesFieldNumber, out changes)))
        {
            error = $"an administrator's request of {body.Length} bytes is malformed";
            return false;
        }

        if (changes > MaxChanges)
        {
            error = $"{changes} changes of members in one request are more than {MaxChanges}";
            return false;
        }

        if (!Body.TryParse(_parser, body, out var parsed, out error))
            return false;
        (request, error) = parsed switch
        {
            { Transfer: { Successor: >= 0 and var successor } } => (new TransferRequest(new NodeId(successor)), null),
            { Transfer: { Successor: var nobody } } => (null, $"the new leader {nobody} is not a valid node id"),
            { Membership: { } membership } => Read(membership),
            { Status.WaitMs: var wait } => (new StatusRequest { Wait = TimeSpan.FromMilliseconds(wait) }, null),
            { ReadSnapshot: { SnapshotIndex: >= 0, SnapshotTerm: >= 0, Offset: >= 0 } read } => (
                new SnapshotRequest(new(new(read.SnapshotIndex), new(read.SnapshotTerm)), read.Offset, read.IsBackup),
                null),
            { ReadSnapshot: not null } => (null, "a snapshot's index, term and offset cannot be negative"),
            _ => ((AdministrationRequest?)null, "the administrator's request is unknown to this version"),
        };
        return request is not null;
    }

    private static Protocol.Membership ToProtocol(MembershipRequest membership) => new()
    {
        WhenSettled = membership.WhenSettled,
        Force = membership.Force,
        Changes =
        {
            membership.Changes.Select(change => new Protocol.MemberChange
            {
                Kind = (Protocol.MemberChange.Types.Kind)change.Kind,
                Id = change.Id.Value,
                Address = change.Address,
                Note = change.Note ?? "",
            }),
        },
    };

    private static Protocol.ReadSnapshot ToProtocol(SnapshotRequest read) => new()
    {
        SnapshotIndex = read.Snapshot.Index.Value,
        SnapshotTerm = read.Snapshot.Term.Value,
        Offset = read.Offset,
        IsBackup = read.IsBackup,
    };

    private static (AdministrationRequest? Request, string? Error) Read(Protocol.Membership membership)
    {
        foreach (var change in membership.Changes)
        {
            if (change.Id <= 0 || !Enum.IsDefined((MemberChangeKind)change.Kind))
                return (null, $"the change of member {change.Id} has the unknown kind {(int)change.Kind}");
            if (AddressText.Problem(change.Address) is { } problem)
                return (null, $"member {change.Id} {problem}");
        }

        var changes = membership.Changes.Select(
            change => new MemberChange((MemberChangeKind)change.Kind, new NodeId(change.Id), change.Address)
            {
                Note = change.Note.Length > 0 ? change.Note : null,
            });
        return (new MembershipRequest([.. changes], membership.WhenSettled) { Force = membership.Force }, null);
    }
}
