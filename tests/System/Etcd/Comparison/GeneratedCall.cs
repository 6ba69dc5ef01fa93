using Google.Protobuf;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>A call that goes to every server.</summary>
/// <param name="Request">The request. A request of the service Watch goes to the user's stream.</param>
/// <param name="User">The user whose last token is sent; <see langword="null"/>: no token.</param>
/// <param name="Transport">How the call travels.</param>
internal sealed record GeneratedCall(IMessage Request, string? User = null, Transport Transport = Transport.Grpc)
{
    public override string ToString() => $"{Request.Descriptor.Name} by {User ?? "nobody"} over {Transport}: {Request}";
}

/// <summary>gRPC, or one of the spellings that JSON allows in a request.</summary>
internal enum Transport
{
    Grpc,

    /// <summary>The names of the protocol's files, 64-bit numbers in quotes, and enumerations by name.</summary>
    Json,

    /// <summary>Names in camel case, and plain numbers for everything.</summary>
    JsonWithNumbers,
}
