using System.Text;
using RaftKv.Consensus;
using RaftKv.KeyValue;

namespace RaftKv.Server;

/// <summary>A member's report on its class.</summary>
/// <param name="InForce">The version that it runs.</param>
/// <param name="Newer">The version of its code, if that is newer; otherwise none.</param>
/// <param name="Difference">How it differs from a leader; empty if it does not.</param>
/// <param name="ClockMs">Its wall clock in Unix milliseconds; 0: unknown.</param>
internal sealed record ClassReport(int InForce, HostedVersion Newer, string Difference, long ClockMs = 0)
{
    /// <summary>The request for a report.</summary>
    public static KvRequest Question { get; } = new(KvOperation.Query, "$report");

    /// <summary>How far it has come.</summary>
    public ClassProgress Progress { get; init; } = new(LogIndex.Zero, 0, 0, 0, IsWitness: false);

    public bool Differs => Difference.Length > 0;

    /// <summary>The version of its code.</summary>
    public int Code => Math.Max(InForce, Newer.Number);

    /// <returns><see langword="null"/> if the member has not answered.</returns>
    public static ClassReport? In(KvReply? reply)
    {
        if (reply is not { Status: KvStatus.Ok, Result.Value: { } value })
            return reply?.Status == KvStatus.Rejected ? new ClassReport(0, HostedVersion.None, "") : null;
        try
        {
            var reader = new SpanReader(value.Span, "report of a class");
            return new ClassReport(
                (int)reader.Number("version", 0, int.MaxValue), HostedVersion.Read(ref reader),
                Encoding.UTF8.GetString(reader.Key("difference").Span),
                reader.Number("clock", 0, ClassStamp.LatestTimeMs))
            {
                Progress = new ClassProgress(
                    new LogIndex(reader.Number("applied")), reader.Number("commands"), reader.Fixed64("digest"),
                    reader.Fixed64("fingerprint"), reader.Flag("witness")),
            };
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public void Write(ref SpanWriter writer)
    {
        writer.Varint((ulong)InForce);
        Newer.Write(ref writer);
        writer.Bytes(Encoding.UTF8.GetBytes(Difference));
        writer.Varint((ulong)ClockMs);
        writer.Varint((ulong)Progress.Applied.Value);
        writer.Varint((ulong)Progress.Commands);
        writer.Fixed64(Progress.Digest);
        writer.Fixed64(Progress.Fingerprint);
        writer.Flag(Progress.IsWitness);
    }
}

/// <summary>The part of a <see cref="ClassReport"/> by which a leader judges who is right.</summary>
/// <param name="Applied">The member's last applied entry.</param>
/// <param name="Commands">See <see cref="ClassState.Commands"/>.</param>
/// <param name="Digest">See <see cref="ClassState.Digest"/>.</param>
/// <param name="Fingerprint">See <see cref="ClassDifference.Fingerprint"/>.</param>
/// <param name="IsWitness">Whether it has found its difference as a voter, and not in a replay.</param>
internal sealed record ClassProgress(LogIndex Applied, long Commands, ulong Digest, ulong Fingerprint, bool IsWitness);
