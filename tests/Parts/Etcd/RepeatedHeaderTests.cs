using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using RaftKv.Etcd.Calls;
using Xunit;

namespace RaftKv.Parts.Etcd;

/// <summary>A client sends a header twice.</summary>
public sealed class RepeatedHeaderTests
{
    [Theory]
    [InlineData(false, "token", "hasleader")]
    [InlineData(false, "authorization", "hasleader")]
    [InlineData(true, "token", "Grpc-Metadata-hasleader")]
    [InlineData(true, "Authorization", "Grpc-Metadata-hasleader")]
    public void The_first_value_counts(bool isJson, string ofToken, string ofLeader)
    {
        var context = new DefaultHttpContext();
        var headers = context.Request.Headers;
        headers[ofToken] = new(["first", "second"]);
        headers[ofLeader] = new(["true", "false"]);
        context.Features.Set<IRequestBodyPipeFeature>(new Exchange());
        context.Features.Set<IHttpResponseTrailersFeature>(new Exchange());

        using HttpCall call = isJson
            ? new JsonCall(context.Features, isStream: false, default) { MaxRequestBytes = 1 }
            : new GrpcCall(context.Features, headers, default) { MaxRequestBytes = 1 };

        Assert.Equal("first", call.Token);
        Assert.True(call.RequiresLeader);
    }

    private sealed class Exchange : IRequestBodyPipeFeature, IHttpResponseTrailersFeature
    {
        public PipeReader Reader { get; } = PipeReader.Create(Stream.Null);

        public IHeaderDictionary Trailers { get; set; } = new HeaderDictionary();
    }
}
