using System.Buffers;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>
/// A consistent view of the sessions. It writes them item by item, because the remembered results may be large. It
/// shares the results with the state.
/// </summary>
internal sealed class SessionsCut
{
    private readonly long _nowMs;
    private readonly bool _haveOwners;
    private readonly ((bool HaveResults, long TimeoutMs) Key, Fixed[] Sessions)[] _groups;

    public SessionsCut(ClientSessions sessions, bool haveOwners)
    {
        _haveOwners = haveOwners;
        _nowMs = sessions.NowMs;
        _groups = [.. sessions.Groups.Select(group => (group.Key, group.OldestFirst.Select(Fix).ToArray()))];
    }

    /// <summary>Writes one item per step.</summary>
    public IEnumerator<int> Write(IBufferWriter<byte> destination)
    {
        var items = 0;
        WriteVarint(destination, (ulong)_nowMs);
        WriteVarint(destination, (ulong)_groups.Length);
        yield return ++items;
        foreach (var (key, sessions) in _groups)
        {
            WriteVarint(destination, key.HaveResults ? 1UL : 0);
            WriteVarint(destination, (ulong)key.TimeoutMs);
            WriteVarint(destination, (ulong)sessions.Length);
            Fixed before = default;
            foreach (var session in sessions)
            {
                WriteHead(destination, session, before);
                if (_haveOwners)
                    WriteVarint(destination, session.Owner);
                yield return ++items;
                foreach (var (request, result, requestHash) in session.Results)
                {
                    WriteVarint(destination, request.Value);
                    if (_haveOwners)
                        WriteVarint(destination, requestHash);
                    destination.Write(KvResultCodec.Encode(result));
                    yield return ++items;
                }

                before = session;
            }
        }
    }

    private static Fixed Fix(ClientSession session) => new(
        session.Client, session.LastUsed, session.LastUsedMs, session.FirstUnacknowledged, [.. session.Results],
        session.Owner);

    private static void WriteHead(IBufferWriter<byte> destination, in Fixed session, in Fixed before)
    {
        var head = new SpanWriter(destination.GetSpan(sizeof(ulong) + (4 * SpanWriter.MaxVarintBytes)));
        head.Fixed64(session.Client.Value);
        head.Varint((ulong)(session.LastUsed.Value - before.LastUsed.Value));
        head.Varint((ulong)(session.LastUsedMs - before.LastUsedMs));
        head.Varint(session.First.Value);
        head.Varint((ulong)session.Results.Length);
        destination.Advance(head.Written);
    }

    private static void WriteVarint(IBufferWriter<byte> destination, ulong value)
    {
        var writer = new SpanWriter(destination.GetSpan(SpanWriter.MaxVarintBytes));
        writer.Varint(value);
        destination.Advance(writer.Written);
    }

    private readonly record struct Fixed(
        ClientId Client, LogIndex LastUsed, long LastUsedMs, RequestId First, ClientSession.Remembered[] Results,
        ulong Owner);
}
