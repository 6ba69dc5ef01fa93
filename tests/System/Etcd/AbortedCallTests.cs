using System.Net;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftKv.Etcd.Calls;
using RaftKv.Etcd.Protocol;
using Xunit;

namespace RaftKv.SystemTests.Etcd;

/// <summary>A client can leave at any moment, also while the server encodes a response for it.</summary>
public sealed class AbortedCallTests
{
    [Fact]
    public async Task The_encoding_of_a_response_ends_although_its_call_is_aborted_in_the_middle()
    {
        var written = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var server = CreateServer();
        server.Run(async context =>
        {
            var headers = context.Request.Headers;
            using var call = new GrpcCall(context.Features, headers, context.RequestAborted) { MaxRequestBytes = 0 };
            var response = new InterruptedResponse(context.Abort);
            written.SetResult(await Record.ExceptionAsync(() => call.WriteAsync(response, default).AsTask()));
        });
        await server.StartAsync();
        using var client = new GrpcClient(new Uri(server.Urls.Single()).Authority);

        var answer = client.CallAsync("/any", new SnapshotRequest(), SnapshotResponse.Parser);

        Assert.Null(await written.Task.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.NotNull(await Record.ExceptionAsync(() => answer));
    }

    private static WebApplication CreateServer()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(
            kestrel => kestrel.Listen(IPAddress.Loopback, 0, listen => listen.Protocols = HttpProtocols.Http2));
        builder.Services.RemoveAll<IConnectionListenerFactory>();
        builder.Services.AddSingleton<IConnectionListenerFactory>(new AdmittingTransport(_ => { }));
        return builder.Build();
    }

    /// <summary>Two long fields, with an action between them.</summary>
    private sealed class InterruptedResponse(Action interrupt) : IBufferMessage
    {
        private readonly ByteString _field = ByteString.CopyFrom(new byte[30_000]);

        public MessageDescriptor Descriptor => throw new NotSupportedException();

        public int CalculateSize() => 2 * CodedOutputStream.ComputeBytesSize(_field);

        public void InternalWriteTo(ref WriteContext context)
        {
            context.WriteBytes(_field);
            interrupt();
            context.WriteBytes(_field);
        }

        public void InternalMergeFrom(ref ParseContext context) => throw new NotSupportedException();

        public void MergeFrom(CodedInputStream input) => throw new NotSupportedException();

        public void WriteTo(CodedOutputStream output) => throw new NotSupportedException();
    }
}
