using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>Describes frames of AMQP 0-9-1: <c>BasicPublish 'orders' 'placed': order 7; BasicAck 3</c>.</summary>
internal static class AmqpText
{
    /// <returns>Null if the bytes are something else.</returns>
    public static string? Of(ReadOnlySpan<byte> bytes)
    {
        if (bytes.SequenceEqual(AmqpFrame.Greeting))
            return "AMQP: connect";
        if (bytes is not [AmqpFrame.Method or AmqpFrame.Heartbeat, < 8, _, 0, ..])
            return null;
        var text = new StringBuilder();
        try
        {
            while (AmqpFrame.Take(ref bytes) is { } frame)
            {
                if (frame.Type == AmqpFrame.Body)
                    text.Append(": ").Append(OneLine.OfValue(frame.Payload));
                else if (frame.Type != AmqpFrame.Header)
                    text.Append(text.Length > 0 ? "; " : "").Append(Describe(frame));
            }
        }
        catch (AmqpException)
        {
            // The rest is something else.
        }

        return text.Length == 0 ? null : $"{text}";
    }

    private static string Describe(AmqpFrame frame)
    {
        if (frame.Type == AmqpFrame.Heartbeat)
            return "AMQP: heartbeat";
        var fields = new AmqpReader(frame.Payload);
        var method = (AmqpMethod)fields.Long();
        var words = LayoutOf(method).Select(kind => kind switch
        {
            's' => $"'{Encoding.UTF8.GetString(fields.Bytes(fields.Octet()))}'",
            'n' => $"{fields.Short()}",
            't' => $"{fields.LongLong()}",
            'r' => fields.Bits()[0] ? "redelivered" : "",
            'm' => fields.Bits()[0] ? "and all before" : "",
            '-' => Skip(fields.Short()),
            _ => Skip(fields.Text()),
        });
        return string.Join(' ', words.Where(word => word.Length > 0).Prepend($"{method}"));

        static string Skip<T>(T _) => "";
    }

    /// <summary>
    /// The first fields of a method: string, number, delivery tag, the flags redelivered and multiple, and a number (-)
    /// or a string (_) of no interest.
    /// </summary>
    private static string LayoutOf(AmqpMethod method) => method switch
    {
        AmqpMethod.BasicPublish or AmqpMethod.ExchangeDeclare => "-ss",
        AmqpMethod.QueueBind or AmqpMethod.QueueUnbind or AmqpMethod.ExchangeBind
            or AmqpMethod.ExchangeUnbind => "-sss",
        AmqpMethod.QueueDeclare or AmqpMethod.QueueDelete or AmqpMethod.QueuePurge or AmqpMethod.ExchangeDelete
            or AmqpMethod.BasicConsume or AmqpMethod.BasicGet => "-s",
        AmqpMethod.BasicDeliver => "_trss",
        AmqpMethod.BasicGetOk => "trss",
        AmqpMethod.BasicAck or AmqpMethod.BasicNack => "tm",
        AmqpMethod.BasicReject => "t",
        AmqpMethod.BasicReturn => "nsss",
        AmqpMethod.ChannelClose or AmqpMethod.ConnectionClose => "ns",
        _ => "",
    };
}
