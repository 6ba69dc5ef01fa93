using System.Buffers.Binary;
using System.IO.Compression;
using Google.Protobuf;

namespace RaftKv.Torture.Loads;

/// <summary>Calls one method by gRPC. It has as much of HTTP/2 (RFC 9113) as Kestrel and etcd need.</summary>
internal sealed class GrpcConnection : LoadConnection
{
    private const int HeaderBytes = 9;
    private const int MostPayloadBytes = 16 * 1024;
    private const int DefaultWindowBytes = 65_535;
    private const byte EndStream = 1;
    private const byte Acknowledge = 1;
    private const byte EndHeaders = 4;
    private const ushort HeaderTableSetting = 1;
    private const ushort StreamWindowSetting = 4;

    private readonly byte[] _headers;
    private readonly bool _staysOpen;
    private readonly bool _usesGzip;
    private readonly int _windowBytes;
    private readonly byte[] _frame = new byte[HeaderBytes + MostPayloadBytes];
    private readonly HashSet<int> _streams = [];

    // The requests that wait for the member's windows, by stream.
    private readonly SortedDictionary<int, Upload> _uploads = [];

    // Most calls repeat one request. To compress it each time would slow the client down.
    private (IMessage? Request, byte[] Bytes) _packed = (null, []);
    private int _frameBytes;
    private int _nextStream = 1;
    private int _consumedBytes;
    private long _sendWindow = DefaultWindowBytes;
    private int _firstStreamWindow = DefaultWindowBytes;

    public GrpcConnection(Target target, Behaviour behaviour, Answers answers, bool staysOpen)
        : base(target.Port, behaviour, answers)
    {
        _staysOpen = staysOpen;
        _usesGzip = target.UsesGzip;
        _windowBytes = behaviour == Behaviour.ReadsSlowly ? DefaultWindowBytes : int.MaxValue;
        _headers = Hpack.Encode(
        [
            (":method", "POST"), (":scheme", "http"), (":path", target.Path), (":authority", "127.0.0.1"),
            ("content-type", "application/grpc"), ("te", "trailers"),
            .. target.Token is { } token ? [("token", token)] : Array.Empty<(string, string)>(),
            .. _usesGzip ? [("grpc-encoding", "gzip")] : Array.Empty<(string, string)>(),
        ]);
        Queue("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
        // Without a table, the member's headers are plain text.
        byte[] settings = [.. Setting(HeaderTableSetting, 0), .. Setting(StreamWindowSetting, int.MaxValue)];
        QueueFrame(FrameType.Settings, 0, 0, settings);
        if (_windowBytes > DefaultWindowBytes)
            QueueFrame(FrameType.WindowUpdate, 0, 0, BigEndian(_windowBytes - DefaultWindowBytes));
        // The member's settings and its first window arrive before the answer to this.
        QueueFrame(FrameType.Ping, 0, 0, new byte[8]);
    }

    private enum FrameType : byte
    {
        Data = 0,
        Headers = 1,
        Reset = 3,
        Settings = 4,
        Ping = 6,
        WindowUpdate = 8,
    }

    private int PayloadBytes => BinaryPrimitives.ReadInt32BigEndian(_frame) >>> 8;

    protected override void Write(IReadOnlyList<IMessage> requests)
    {
        using var body = new MemoryStream();
        foreach (var request in requests)
        {
            var message = _usesGzip ? Pack(request) : request.ToByteArray();
            body.WriteByte(_usesGzip ? (byte)1 : (byte)0);
            body.Write(BigEndian(message.Length));
            body.Write(message);
        }

        var stream = _nextStream;
        _nextStream += 2;
        _streams.Add(stream);
        QueueFrame(FrameType.Headers, EndHeaders, stream, _headers);
        var upload = new Upload { Rest = body.ToArray(), Window = _firstStreamWindow };
        if (!TryFinish(stream, upload))
            _uploads.Add(stream, upload);
    }

    protected override void Parse(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var wanted = _frameBytes < HeaderBytes ? HeaderBytes : HeaderBytes + PayloadBytes;
            var count = Math.Min(wanted - _frameBytes, bytes.Length);
            bytes[..count].CopyTo(_frame.AsSpan(_frameBytes));
            bytes = bytes[count..];
            _frameBytes += count;
            if (_frameBytes < HeaderBytes + PayloadBytes)
                continue;
            var stream = BinaryPrimitives.ReadInt32BigEndian(_frame.AsSpan(5));
            OnFrame((FrameType)_frame[3], _frame[4], stream, _frame.AsSpan(HeaderBytes, PayloadBytes));
            _frameBytes = 0;
        }

        ContinueUploads();
    }

    private static byte[] BigEndian(int number)
    {
        var bytes = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }

    private static byte[] Setting(ushort name, int value) => [(byte)(name >> 8), (byte)name, .. BigEndian(value)];

    private static string EndOf(ReadOnlySpan<byte> trailers) => Hpack.FindStatus(trailers) switch
    {
        null => Answers.Cut,
        "0" => Answers.Ok,
        var status => Uri.UnescapeDataString(Hpack.Find(trailers, "grpc-message") ?? $"status {status}"),
    };

    private byte[] Pack(IMessage request)
    {
        if (ReferenceEquals(request, _packed.Request))
            return _packed.Bytes;
        using var packed = new MemoryStream();
        using (var gzip = new GZipStream(packed, CompressionLevel.Optimal))
            request.WriteTo(gzip);
        _packed = (request, packed.ToArray());
        return _packed.Bytes;
    }

    private void OnFrame(FrameType type, byte flags, int stream, ReadOnlySpan<byte> payload)
    {
        switch (type)
        {
            case FrameType.Data:
                Consume(payload.Length);
                break;
            case FrameType.Headers when (flags & EndStream) != 0:
                End(stream, EndOf(payload));
                break;
            case FrameType.Reset:
                End(stream, Answers.Cut);
                break;
            case FrameType.Settings when (flags & Acknowledge) == 0:
                Apply(payload);
                break;
            case FrameType.Ping when (flags & Acknowledge) == 0:
                QueueFrame(FrameType.Ping, Acknowledge, 0, payload);
                break;
            case FrameType.Ping:
                IsOpen = true;
                break;
            case FrameType.WindowUpdate when stream == 0:
                _sendWindow += BinaryPrimitives.ReadInt32BigEndian(payload);
                break;
            case FrameType.WindowUpdate when _uploads.TryGetValue(stream, out var upload):
                upload.Window += BinaryPrimitives.ReadInt32BigEndian(payload);
                break;
        }
    }

    private void Consume(int bytes)
    {
        Answers.Bytes += bytes;
        _consumedBytes += bytes;
        if (_consumedBytes < _windowBytes / 2)
            return;
        QueueFrame(FrameType.WindowUpdate, 0, 0, BigEndian(_consumedBytes));
        _consumedBytes = 0;
    }

    private void End(int stream, string end)
    {
        _uploads.Remove(stream);
        if (_streams.Remove(stream))
            EndCall(end);
    }

    /// <summary>Applies the member's settings, which may change while calls are in progress.</summary>
    private void Apply(ReadOnlySpan<byte> settings)
    {
        for (; !settings.IsEmpty; settings = settings[(sizeof(ushort) + sizeof(int))..])
        {
            if (BinaryPrimitives.ReadUInt16BigEndian(settings) != StreamWindowSetting)
                continue;
            var window = BinaryPrimitives.ReadInt32BigEndian(settings[sizeof(ushort)..]);
            foreach (var upload in _uploads.Values)
                upload.Window += window - _firstStreamWindow;
            _firstStreamWindow = window;
        }

        QueueFrame(FrameType.Settings, Acknowledge, 0, []);
    }

    private void ContinueUploads()
    {
        if (_sendWindow == 0)
            return;
        foreach (var (stream, upload) in _uploads.ToList())
        {
            if (TryFinish(stream, upload))
                _uploads.Remove(stream);
        }
    }

    /// <summary>Queues as much of the requests as the member's windows allow.</summary>
    private bool TryFinish(int stream, Upload upload)
    {
        while (!upload.Rest.IsEmpty)
        {
            var window = Math.Min(_sendWindow, upload.Window);
            var count = (int)Math.Min(window, Math.Min(upload.Rest.Length, MostPayloadBytes));
            if (count == 0)
                return false;
            var isLast = count == upload.Rest.Length && !_staysOpen;
            QueueFrame(FrameType.Data, isLast ? EndStream : default, stream, upload.Rest.Span[..count]);
            upload.Rest = upload.Rest[count..];
            upload.Window -= count;
            _sendWindow -= count;
        }

        return true;
    }

    private void QueueFrame(FrameType type, byte flags, int stream, ReadOnlySpan<byte> payload)
    {
        Queue([.. BigEndian(payload.Length)[1..], (byte)type, flags, .. BigEndian(stream)]);
        Queue(payload);
    }

    private sealed class Upload
    {
        public ReadOnlyMemory<byte> Rest { get; set; }

        public long Window { get; set; }
    }
}
