using RaftKv.Client;
using RaftKv.Etcd.Users;
using RaftKv.KeyValue;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Reaches for the cluster's own key from any place in a transaction. No client may change it, only root may name it,
/// and a wider scan must look as if it did not exist.
/// </summary>
internal sealed class InternalKeyDrill(Rig rig, LabCluster cluster)
{
    public async Task RunAsync()
    {
        await using var clerk = cluster.NewClerk();
        // The users lie between the second key and the third.
        KvKey[] keys = [.. new KvKey[] { "\0a", "\0b", "\0x", "\0y" }.Where(_ => !rig.OneIn(4))];
        foreach (var key in keys)
            await clerk.PutAsync(key, "v");
        for (var requests = 0; requests < 6; requests++)
        {
            await ScanAsync(clerk, keys);
            await ReachAsync(clerk);
        }

        rig.Lines.Clear();
        await clerk.GetAsync(UserRules.Key);
        rig.Says("the audit log", $"{rig.Lines.SingleOrDefault()}", "Get of an internal key: Ok");
        await TokenSecret.ReplaceAsync(clerk, rig.Platform.Entropy, default);
        rig.Says("the audit log", string.Concat(rig.Lines), "Ending all tokens: Ok");
    }

    /// <summary>Puts a request last into the list that runs, up to twice.</summary>
    private KvRequest Nest(KvRequest request)
    {
        for (var depth = rig.Below(3); depth > 0; depth--)
        {
            KvRequest[] parts = rig.OneIn(2) ? [request] : [KvRequest.Get("k"), request];
            request = KvRequest.Transact(rig.OneIn(2) ? new([], parts, []) : new([new("absent", "v")], [], parts));
        }

        return request;
    }

    private async Task ScanAsync(Clerk clerk, KvKey[] keys)
    {
        var range = new KvScan
        {
            From = rig.Any("", "\0b"),
            To = rig.Any("\0s", "\0z"),
            Limit = rig.Below(4),
            CountOnly = rig.OneIn(5),
        };
        var request = Nest(KvRequest.Scan(range));
        var result = await clerk.ExecuteAsync(request);
        while (result.Results is [.., var last])
            result = last;
        var all = Array.FindAll(keys, key => key >= range.From && key < range.To!);
        var shown = all.Take(range.CountOnly ? 0 : range.Limit > 0 ? range.Limit : all.Length).ToList();
        var page = result.Page!;
        var goesOn = range.CountOnly || shown.Count == all.Length
            || (page.Next is { } next && next > shown[^1] && next <= all[shown.Count]);
        rig.Require(
            page.Items.Select(item => item.Key).SequenceEqual(shown) && page.Count == all.Length && goesOn
                && page.Next?.IsInternal != true,
            $"{request} gets {page.Items.Count} of {page.Count} keys, and then '{page.Next}'");
        rig.Equal(
            "the permission for a wide scan", cluster.Leader.Node.Access!.Permits(UserDrill.Keeper, request), true);
    }

    private async Task ReachAsync(Clerk clerk)
    {
        var key = UserRules.Key;
        var wide = new KvScan { From = "\0c", To = "\0s" };
        var compare = KvCompare.Of(rig.Any(key, wide.From), KvTarget.Version, KvRelation.Equal, 0);
        var request = Nest(rig.Any(
            KvRequest.Get(key), KvRequest.Scan(KvScan.Of(key)), KvRequest.Put(key, "v"), KvRequest.Delete(key),
            KvRequest.DeleteRange(wide),
            KvRequest.Transact(new([compare.Key == key ? compare : compare with { Range = wide }], [], []))));
        rig.Equal(
            $"the permission for {request}", cluster.Leader.Node.Access!.Permits(UserDrill.Keeper, request), false);
        var failure = await Rig.FailureOfAsync(() => clerk.ExecuteAsync(request).AsTask());
        rig.Equal(
            $"the failure of {request}", failure?.GetType(), request.IsReadOnly ? null : typeof(KvRejectedException));
    }
}
