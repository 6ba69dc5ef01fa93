using System.Net;
using Google.Protobuf;

namespace RaftKv.SystemTests.Node;

/// <summary>A collector of traces, which speaks OTLP over HTTP.</summary>
internal sealed class TraceCollector : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly List<Span> _spans = [];

    public TraceCollector()
    {
        Endpoint = $"http://127.0.0.1:{LoopbackPorts.First(1)}/";
        _listener.Prefixes.Add(Endpoint);
        _listener.Start();
        _ = ReceiveAsync();
    }

    public string Endpoint { get; }

    /// <summary>The HTTP status of the next responses.</summary>
    public int Status { get; set; } = 200;

    /// <summary>The header <c>Authorization</c> of the last request.</summary>
    public string? Authorization { get; private set; }

    /// <summary>The spans so far.</summary>
    public Span[] Spans
    {
        get
        {
            lock (_spans)
                return [.. _spans];
        }
    }

    public void Dispose() => _listener.Close();

    private async Task ReceiveAsync()
    {
        while (_listener.IsListening)
        {
            try
            {
                var call = await _listener.GetContextAsync();
                Authorization = call.Request.Headers["Authorization"];
                using var body = new MemoryStream();
                await call.Request.InputStream.CopyToAsync(body);
                // An ExportTraceServiceRequest has ResourceSpans, these have ScopeSpans, and these have Spans.
                foreach (var resource in Parts(body.ToArray(), 1))
                {
                    foreach (var span in Parts(resource, 2).SelectMany(scope => Parts(scope, 2)))
                    {
                        lock (_spans)
                            _spans.Add(new Span(
                                Hex(span, 1), Hex(span, 2), Hex(span, 4), Text(span, 5), Text(span, 3)));
                    }
                }

                call.Response.StatusCode = Status;
                call.Response.Close();
            }
            catch (Exception closed) when (closed is HttpListenerException or ObjectDisposedException)
            {
                return;
            }
        }
    }

    private static string Hex(byte[] message, int field) =>
        string.Concat(Parts(message, field).Select(Convert.ToHexString));

    private static string Text(byte[] message, int field) =>
        string.Concat(Parts(message, field).Select(System.Text.Encoding.UTF8.GetString));

    /// <summary>The fields with this number that contain bytes.</summary>
    private static List<byte[]> Parts(byte[] message, int field)
    {
        var parts = new List<byte[]>();
        using var input = new CodedInputStream(message);
        while (input.ReadTag() is var tag and not 0)
        {
            if (tag == WireFormat.MakeTag(field, WireFormat.WireType.LengthDelimited))
                parts.Add(input.ReadBytes().ToByteArray());
            else
                input.SkipLastField();
        }

        return parts;
    }

    /// <summary>A span. The ids are hexadecimal, and the parent of the first span of a trace is empty.</summary>
    internal sealed record Span(string Trace, string Id, string Parent, string Name, string State);
}
