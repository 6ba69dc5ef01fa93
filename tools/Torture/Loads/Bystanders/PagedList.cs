using RaftKv.Etcd.Protocol;

namespace RaftKv.Torture.Loads;

/// <summary>Lists keys at one revision, in pages of 500, as Kubernetes does.</summary>
/// <param name="target">The member.</param>
/// <param name="keys">The name of <see cref="Keys"/> keys.</param>
internal sealed class PagedList(Target target, string keys) : GrpcBystander("list", TimeSpan.FromSeconds(2), target)
{
    public const int Keys = 3 * PageKeys;

    private const int PageKeys = 500;

    protected override async Task RunRoundAsync()
    {
        var request = LoadStore.Below(keys);
        request.Limit = PageKeys;
        var page = await ReadAsync(request);
        request.Revision = page.Header.Revision;
        var listed = page.Kvs.Count;
        while (page.More)
        {
            request.Key = LoadStore.Bytes(page.Kvs[^1].Key.ToStringUtf8() + '\0');
            page = await ReadAsync(request);
            listed += page.Kvs.Count;
        }

        if (listed != Keys)
            throw new IOException($"the list has {listed} of {Keys} keys");
    }

    private Task<RangeResponse> ReadAsync(RangeRequest page) =>
        CallAsync("/etcdserverpb.KV/Range", page, RangeResponse.Parser);
}
