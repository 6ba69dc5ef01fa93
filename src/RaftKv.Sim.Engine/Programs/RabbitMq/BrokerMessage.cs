using System.Globalization;

namespace RaftKv.Sim.Programs;

/// <summary>A published message.</summary>
/// <param name="Exchange">The exchange to which it was published.</param>
/// <param name="RoutingKey">Its routing key.</param>
internal sealed record BrokerMessage(string Exchange, string RoutingKey)
{
    private const int BasicClass = 60;

    /// <summary>The types of the properties, in their order: text, table, octet or long-long.</summary>
    private const string Types = "ssFbbsssslssss";

    private const int HeadersIndex = 2, ModeIndex = 3, PriorityIndex = 4, ExpirationIndex = 7;

    public byte[] Body { get; init; } = [];

    /// <summary>The encoded properties without their lengths; null for those that are absent.</summary>
    private byte[]?[] Properties { get; init; } = new byte[Types.Length][];

    public bool IsPersistent => Properties[ModeIndex] is [2];

    public int Priority => Properties[PriorityIndex]?[0] ?? 0;

    /// <summary>The time to live in milliseconds, as the publisher wrote it; null: none.</summary>
    public string? Expiration => Properties[ExpirationIndex] is { } text ? Wire.Text(text) : null;

    /// <exception cref="AmqpException">The expiration is no number.</exception>
    public long? TimeToLive => Expiration is null ? null
        : long.TryParse(Expiration, NumberStyles.None, CultureInfo.InvariantCulture, out var time) ? time
        : throw AmqpException.Precondition($"invalid expiration '{Expiration}': no_integer");

    /// <summary>Returns a copy of the headers.</summary>
    public AmqpTable Headers() => AmqpTable.Parse(Properties[HeadersIndex] ?? []);

    /// <summary>Returns the message with the properties of a header frame.</summary>
    public BrokerMessage WithHeaderFrame(byte[] payload, out long bodySize)
    {
        var reader = new AmqpReader(payload);
        _ = reader.Long(); // the class and an unused weight
        bodySize = reader.LongLong();
        var flags = reader.Short();
        var properties = Types.Select((type, index) => (flags & FlagOf(index)) == 0 ? null : type switch
        {
            's' => reader.Bytes(reader.Octet()),
            'F' => reader.LongBytes(),
            'b' => reader.Bytes(1),
            _ => reader.Bytes(8),
        });
        return this with { Properties = [.. properties] };
    }

    public byte[] HeaderFrame()
    {
        var present = Enumerable.Range(0, Types.Length).Where(index => Properties[index] is not null).ToList();
        var writer = new AmqpWriter().Short(BasicClass).Short(0).LongLong(Body.Length).Short(present.Sum(FlagOf));
        foreach (var index in present)
        {
            var bytes = Properties[index]!;
            if (Types[index] == 's')
                writer.Octet(bytes.Length);
            else if (Types[index] == 'F')
                writer.Long(bytes.Length);
            writer.Bytes(bytes);
        }

        return writer.ToArray();
    }

    public BrokerMessage WithHeaders(AmqpTable headers) => With(HeadersIndex, headers.ToBytes());

    public BrokerMessage WithoutExpiration() => With(ExpirationIndex, null);

    private static int FlagOf(int index) => 0x8000 >> index;

    private BrokerMessage With(int index, byte[]? value)
    {
        byte[]?[] properties = [.. Properties];
        properties[index] = value;
        return this with { Properties = properties };
    }
}
