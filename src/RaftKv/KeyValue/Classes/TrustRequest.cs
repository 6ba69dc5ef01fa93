using System.Globalization;
using System.Text;
using RaftKv.Consensus;

namespace RaftKv.KeyValue;

/// <summary>The operator's request to give all servers the state of one. Its result is a text.</summary>
internal static class TrustRequest
{
    private static readonly KvKey _name = "$trust";

    public static KvRequest For(NodeId server) =>
        new(KvOperation.Query, _name, Encoding.UTF8.GetBytes(server.Value.ToString(CultureInfo.InvariantCulture)));

    public static bool Is(KvRequest request) => request.Operation == KvOperation.Query && request.Key == _name;

    /// <returns><see langword="null"/> if the request names no server.</returns>
    public static NodeId? ServerOf(KvRequest request) =>
        int.TryParse(request.Value.Span, CultureInfo.InvariantCulture, out var id) && id > 0 ? new NodeId(id) : null;
}
