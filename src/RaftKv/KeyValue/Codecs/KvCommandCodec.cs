using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// Encodes commands for the log: version (5 if only a store with history can run the command, otherwise 4), time,
/// client id (8 bytes, little-endian), request id, distance to the first unacknowledged request, the request as in
/// <see cref="KvRequestCodec"/>, and its limits as in <see cref="KvLimitsCodec"/>. Numbers are base-128 varints.
/// Version 3 has no quota among the limits. Version 6 has the fields of version 5, then a flag
/// for <see cref="KvLimits.HasEtcdRules"/> and the ranges of <see cref="KvRequest.Forbidden"/>, of which it needs one,
/// unless it is an Alarm. Version 7 has the fields of version 6, for a request that needs <see cref="AllKeysRules"/>.
/// Version 8 has the parts of <see cref="CommandPartsCodec"/>, and then a whole command of version 4 to 7.
/// Decoding accepts exactly what encoding produces.
/// </summary>
/// <remarks>
/// The codecs of this folder define what is stored, in the log and in snapshots, through <see cref="SpanWriter"/> and
/// <see cref="SpanReader"/>. Messages between clients and servers have their own codecs, in <c>Wire/</c>.
/// </remarks>
internal static class KvCommandCodec
{
    private const int WithoutQuota = 3;
    private const int WithoutHistory = 4;
    private const int WithHistory = 5;
    private const int WithEtcdRules = 6;
    private const int WithAllKeys = 7;
    private const int WithParts = 8;
    private static readonly FormatVersions _versions = new(WithoutQuota, WithParts);

    /// <summary>Encodes a command. It must have passed <see cref="KvLimits.Problem(KvCommand)"/>.</summary>
    public static byte[] Encode(KvCommand command)
    {
        var measure = SpanWriter.Measure;
        Write(ref measure, command);
        var bytes = new byte[measure.Written];
        var writer = new SpanWriter(bytes);
        Write(ref writer, command);
        return bytes;
    }

    /// <summary>Decodes a command. Its values are slices of <paramref name="bytes"/>.</summary>
    /// <exception cref="InvalidDataException">
    /// The bytes are not a valid command; the message says where and why.
    /// </exception>
    public static KvCommand Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new SpanReader(bytes.Span, "command");
        var head = ReadHead(ref reader);
        var request = KvRequestCodec.Read(ref reader, bytes);
        var limits = ReadEnd(ref reader, head.Version, ref request);
        return new KvCommand(request, head.Client, head.Request, head.FirstUnacknowledged)
        {
            TimeMs = head.TimeMs,
            Limits = limits,
            Parts = head.Parts,
            IsOfVersion3 = head.Version == WithoutQuota,
        };
    }

    /// <summary>Throws if <see cref="Decode"/> would. Allocates nothing for a plain Put.</summary>
    /// <returns>The request, which may lack the key and the value of a Put, and the parts.</returns>
    public static (KvRequest Request, CommandParts Parts) Check(ReadOnlyMemory<byte> bytes)
    {
        var reader = new SpanReader(bytes.Span, "command");
        var head = ReadHead(ref reader);
        var request = KvRequestCodec.ReadForCheck(ref reader, bytes);
        ReadEnd(ref reader, head.Version, ref request);
        return (request, head.Parts);
    }

    private static Head ReadHead(ref SpanReader reader)
    {
        var version = reader.Version(_versions);
        var parts = CommandParts.None;
        if (version == WithParts)
        {
            parts = CommandPartsCodec.Read(ref reader);
            version = (int)reader.Number("version after the parts", WithoutHistory, WithAllKeys);
        }

        var timeMs = reader.Varint("time");
        if (timeMs > KvCommand.LatestTimeMs)
            throw reader.Malformed("time", $"is {timeMs} ms");
        var client = reader.Fixed64("client id");
        var requestId = reader.Varint("request id");
        var pending = reader.Varint("first unacknowledged request");
        if (pending >= requestId)
            throw reader.Malformed("first unacknowledged request", "lies below request 1");
        return new Head(version, parts, (long)timeMs, new(client), new(requestId), new(requestId - pending));
    }

    private static KvLimits ReadEnd(ref SpanReader reader, int version, ref KvRequest request)
    {
        if (version == WithAllKeys)
            request = AllKeysRules.Hide(request);
        var least = VersionOf(request, version == WithoutQuota, hasEtcdRules: false);
        if (version == WithEtcdRules ? least == WithAllKeys : version != least)
            throw reader.Malformed("version", $"is {version} for a {request.Operation}");
        var limits = KvLimitsCodec.Read(ref reader, request, hasQuota: version != WithoutQuota);
        if (version >= WithEtcdRules)
        {
            limits = limits with { HasEtcdRules = reader.Flag("whether etcd's rules apply") };
            request = request with { Forbidden = KvRequestCodec.ReadRanges(ref reader) };
            if (limits.HasEtcdRules
                ? !KnowsEtcdRules(request)
                : request.Forbidden is null && least < WithEtcdRules)
                throw reader.Malformed("version", $"is {version} for a {request.Operation}");
        }

        reader.End();
        return limits;
    }

    private static bool KnowsEtcdRules(KvRequest request) =>
        request.Operation is KvOperation.Transaction or KvOperation.DeleteRange;

    private static int VersionOf(KvRequest request, bool isOfVersion3, bool hasEtcdRules) =>
        AllKeysRules.AreNeededBy(request) ? WithAllKeys
        : (hasEtcdRules && KnowsEtcdRules(request)) || request.Forbidden is { Count: > 0 }
            || request.Operation == KvOperation.Alarm ? WithEtcdRules
        : request.NeedsHistory ? WithHistory
        : isOfVersion3 ? WithoutQuota
        : WithoutHistory;

    private static void Write(ref SpanWriter writer, KvCommand command)
    {
        if (command.Parts != CommandParts.None)
        {
            writer.Byte(WithParts);
            CommandPartsCodec.Write(ref writer, command.Parts);
        }

        var version = VersionOf(command.Request, command.IsOfVersion3, command.Limits.HasEtcdRules);
        writer.Byte((byte)version);
        writer.Varint((ulong)command.TimeMs);
        writer.Fixed64(command.ClientId.Value);
        writer.Varint(command.RequestId.Value);
        writer.Varint(command.RequestId.Value - command.FirstUnacknowledged.Value);
        KvRequestCodec.Write(ref writer, command.Request);
        KvLimitsCodec.Write(ref writer, command.Request, command.Limits, hasQuota: version != WithoutQuota);
        if (version < WithEtcdRules)
            return;
        writer.Flag(command.Limits.HasEtcdRules && KnowsEtcdRules(command.Request));
        KvRequestCodec.Write(ref writer, command.Request.Forbidden ?? []);
    }

    private readonly record struct Head(
        int Version, CommandParts Parts, long TimeMs, ClientId Client, RequestId Request,
        RequestId FirstUnacknowledged);
}
