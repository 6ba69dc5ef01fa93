using Microsoft.AspNetCore.Http;

namespace RaftKv.Etcd.Calls;

/// <summary>Reads the headers of a call, by gRPC or by JSON.</summary>
internal static class RequestHeaders
{
    /// <summary>
    /// The first value of a header, as in etcd; <see langword="null"/> if there is none. Python's etcd3 sends its token
    /// twice, and Kestrel would join both with a comma.
    /// </summary>
    public static string? FirstValue(this IHeaderDictionary headers, string name) =>
        headers[name] is [var first, ..] ? first : null;

    /// <inheritdoc cref="HttpCall.Token"/>
    public static string? AuthToken(this IHeaderDictionary headers) =>
        headers.FirstValue("token") ?? headers.FirstValue("Authorization");
}
