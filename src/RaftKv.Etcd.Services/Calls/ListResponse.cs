using Google.Protobuf;

namespace RaftKv.Etcd.Calls;

/// <summary>A response with a list of keys that are converted only while they are sent.</summary>
/// <param name="Response">The response without its keys.</param>
/// <param name="List">Its empty list for them.</param>
/// <param name="Field">The number of that list's field.</param>
/// <param name="Keys">The keys. Any thread may enumerate them, and more than once.</param>
internal sealed record ListResponse(
    IMessage Response, ICollection<Protocol.KeyValue> List, int Field, IEnumerable<Protocol.KeyValue> Keys)
{
    /// <summary>Adds the keys to the response. Call it once.</summary>
    public IMessage ToMessage()
    {
        foreach (var key in Keys)
            List.Add(key);
        return Response;
    }
}
