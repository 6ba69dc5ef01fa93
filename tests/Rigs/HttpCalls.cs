using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Connections;

namespace RaftKv.Rigs;

/// <summary>Calls of gRPC and JSON without a web server.</summary>
internal static class HttpCalls
{
    public static HttpCall NewCall(bool isJson, byte[] body, Stream sent, string? encoding = null) => NewCall(
        isJson, PipeReader.Create(new System.Buffers.ReadOnlySequence<byte>(body)), sent, connection: null, encoding,
        aborted: default);

    public static HttpCall NewCall(bool isJson, PipeReader body, Stream sent, CancellationToken aborted) =>
        NewCall(isJson, body, sent, connection: null, aborted);

    public static HttpCall NewCall(
        bool isJson, PipeReader body, Stream sent, PortConnection? connection, CancellationToken aborted) =>
        NewCall(isJson, body, sent, connection, encoding: null, aborted);

    private static HttpCall NewCall(
        bool isJson, PipeReader body, Stream sent, PortConnection? connection, string? encoding,
        CancellationToken aborted)
    {
        const int MaxBytes = 3 << 19;
        var features = new DefaultHttpContext().Features;
        var exchange = new Exchange(body);
        features.Set(connection);
        features.Set<IRequestBodyPipeFeature>(exchange);
        features.Set<IHttpResponseTrailersFeature>(exchange);
        features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(sent));
        var headers = new HeaderDictionary { ["grpc-encoding"] = encoding };
        return isJson
            ? new JsonCall(features, isStream: false, aborted) { MaxRequestBytes = MaxBytes }
            : new GrpcCall(features, headers, aborted) { MaxRequestBytes = MaxBytes };
    }

    private sealed record Exchange(PipeReader Reader) : IRequestBodyPipeFeature, IHttpResponseTrailersFeature
    {
        public IHeaderDictionary Trailers { get; set; } = new HeaderDictionary();
    }
}
