using System.Runtime.InteropServices;
using RaftKv.Platform;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>The broker's side of a connection: greeting, frames, channels and heartbeats.</summary>
internal sealed class BrokerConnection(RabbitMqHost broker, SimConnection client) : IConnectionHandler
{
    private const int MostChannels = 2047;
    private const int HeartbeatSeconds = 60;

    /// <summary>The heartbeats are sent twice in each interval. Two silent intervals end the connection.</summary>
    private const int MostSilentBeats = 4;

    private static readonly string[] _capabilities =
    [
        "publisher_confirms", "exchange_exchange_bindings", "basic.nack", "consumer_cancel_notify", "per_consumer_qos",
    ];

    private readonly List<byte> _received = [];
    private readonly SortedDictionary<ushort, BrokerChannel> _channels = [];
    private readonly Outbox _outbox = new(client, broker.Node.Time);
    private VirtualHost? _host;
    private ITimer? _heartbeats;
    private int _largestFrame = AmqpFrame.Largest;
    private int _silentBeats;
    private bool _isGreeted;

    /// <summary>True after an error. The connection then waits for the client to confirm its end.</summary>
    private bool _isClosing;

    public RabbitMqHost Broker => broker;

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _silentBeats = 0;
        _received.AddRange(bytes);
        if (bytes.IsEmpty)
            End();
        else if (_isGreeted)
            ReadFrames();
        else if (_received.Count >= AmqpFrame.Greeting.Length)
            Greet();
    }

    public void Closed(string reason) => End();

    public void Send(ushort channel, AmqpWriter method, BrokerMessage? message = null)
    {
        List<AmqpFrame> frames = [new(AmqpFrame.Method, channel, method.ToArray())];
        if (message is not null)
        {
            frames.Add(new(AmqpFrame.Header, channel, message.HeaderFrame()));
            var parts = message.Body.Chunk(_largestFrame - AmqpFrame.Overhead);
            frames.AddRange(parts.Select(part => new AmqpFrame(AmqpFrame.Body, channel, part)));
        }

        _outbox.Send([.. frames.SelectMany(frame => frame.ToBytes())]);
    }

    private static AmqpWriter Closing(AmqpMethod close, AmqpException error, AmqpMethod cause) =>
        AmqpWriter.Of(close).Short(error.Code).Text(error.Message).Long((int)cause);

    private void Greet()
    {
        if (!CollectionsMarshal.AsSpan(_received).StartsWith(AmqpFrame.Greeting))
        {
            _outbox.Send([.. AmqpFrame.Greeting]);
            End();
            return;
        }

        _received.RemoveRange(0, AmqpFrame.Greeting.Length);
        _isGreeted = true;
        var capabilities = new AmqpTable();
        Array.ForEach(_capabilities, name => capabilities[name] = AmqpField.True);
        var properties = new AmqpTable
        {
            ["capabilities"] = AmqpField.Of(capabilities),
            ["product"] = AmqpField.Of("RabbitMQ"),
            ["version"] = AmqpField.Of("3.10.0"),
        };
        var start = AmqpWriter.Of(AmqpMethod.ConnectionStart).Octet(0).Octet(9).Table(properties);
        Send(0, start.LongBytes("PLAIN AMQPLAIN"u8).LongBytes("en_US"u8));
    }

    private void ReadFrames()
    {
        ReadOnlySpan<byte> rest = CollectionsMarshal.AsSpan(_received);
        try
        {
            while (client.IsOpen && AmqpFrame.Take(ref rest) is { } frame)
            {
                Handle(frame);
                broker.Settle();
            }
        }
        catch (AmqpException malformed)
        {
            Send(0, Closing(AmqpMethod.ConnectionClose, malformed, cause: 0));
            End();
        }

        _received.RemoveRange(0, _received.Count - rest.Length);
    }

    private void Handle(AmqpFrame frame)
    {
        if (frame.Type == AmqpFrame.Heartbeat)
            return;
        var fields = new AmqpReader(frame.Payload);
        var method = frame.Type == AmqpFrame.Method ? (AmqpMethod)fields.Long() : AmqpMethod.BasicPublish;
        if (_isClosing && method is not (AmqpMethod.ConnectionClose or AmqpMethod.ConnectionCloseOk))
            return;
        try
        {
            if (frame.Channel == 0)
                HandleOwn(method, fields);
            else
                HandleOfChannel(frame, method, fields);
        }
        catch (AmqpException error) when (error.ClosesConnection)
        {
            _isClosing = true;
            Release();
            Send(0, Closing(AmqpMethod.ConnectionClose, error, method));
        }
        catch (AmqpException error)
        {
            _channels[frame.Channel].Close();
            Send(frame.Channel, Closing(AmqpMethod.ChannelClose, error, method));
        }
    }

    /// <summary>Any user, password and virtual host is accepted.</summary>
    private void HandleOwn(AmqpMethod method, AmqpReader fields)
    {
        const int SmallestFrame = 4096;
        switch (method)
        {
            case AmqpMethod.ConnectionStartOk:
                var tune = AmqpWriter.Of(AmqpMethod.ConnectionTune);
                Send(0, tune.Short(MostChannels).Long(AmqpFrame.Largest).Short(HeartbeatSeconds));
                break;
            case AmqpMethod.ConnectionTuneOk:
                _ = fields.Short(); // the number of channels
                _largestFrame = Math.Clamp(fields.Long(), SmallestFrame, AmqpFrame.Largest);
                var beat = TimeSpan.FromSeconds(fields.Short()) / 2;
                if (beat > TimeSpan.Zero)
                    _heartbeats ??= broker.Node.Time.CreateTimer(_ => Beat(), null, beat, beat);
                break;
            case AmqpMethod.ConnectionOpen:
                _host ??= broker.VirtualHost(fields.Text());
                Send(0, AmqpWriter.Of(AmqpMethod.ConnectionOpenOk).Text(""));
                break;
            case AmqpMethod.ConnectionClose:
                Send(0, AmqpWriter.Of(AmqpMethod.ConnectionCloseOk));
                End();
                break;
            case AmqpMethod.ConnectionCloseOk:
                End();
                break;
            default:
                throw AmqpException.Invalid($"unexpected method {method}");
        }
    }

    private void HandleOfChannel(AmqpFrame frame, AmqpMethod method, AmqpReader fields)
    {
        var number = frame.Channel;
        if (!_channels.TryGetValue(number, out var channel))
        {
            // Both sides may have closed the channel at once.
            if (method != AmqpMethod.ChannelCloseOk)
                Open(number, method);
        }
        else if (method is AmqpMethod.ChannelClose or AmqpMethod.ChannelCloseOk)
        {
            channel.Close();
            _channels.Remove(number);
            if (method == AmqpMethod.ChannelClose)
                Send(number, AmqpWriter.Of(AmqpMethod.ChannelCloseOk));
        }
        else if (!channel.IsClosed)
        {
            if (frame.Type == AmqpFrame.Method)
                channel.Handle(method, fields);
            else
                channel.HandleContent(frame);
        }
    }

    private void Open(ushort number, AmqpMethod method)
    {
        if (method != AmqpMethod.ChannelOpen || _host is null)
            throw new AmqpException(504, "CHANNEL_ERROR", "expected 'channel.open'");
        _channels.Add(number, new BrokerChannel(this, number, _host));
        Send(number, AmqpWriter.Of(AmqpMethod.ChannelOpenOk).LongBytes([]));
    }

    private void Beat()
    {
        if (++_silentBeats > MostSilentBeats)
            End();
        else
            _outbox.Send(new AmqpFrame(AmqpFrame.Heartbeat, 0, []).ToBytes());
    }

    private void End()
    {
        _heartbeats?.Dispose();
        client.Dispose();
        Release();
        broker.Settle();
    }

    /// <summary>Closes the channels, and deletes the exclusive queues.</summary>
    private void Release()
    {
        foreach (var channel in _channels.Values)
            channel.Close();
        _channels.Clear();
        _host?.Queues.Values.Where(queue => queue.Owner == this).ToList().ForEach(_host.Delete);
    }
}
