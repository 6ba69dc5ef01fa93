using ApiCall = RaftKv.Etcd.Calls.Call;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>A call that a member is serving.</summary>
/// <param name="exchange">The call as its client sees it.</param>
/// <param name="served">The call as the services see it.</param>
internal sealed class OpenCall(Exchange exchange, ApiCall served)
{
    public Exchange Exchange => exchange;

    public ApiCall Served => served;

    /// <summary>The number of the world's event in which the member has last made a response; -1: never.</summary>
    public long RespondedIn { get; set; } = -1;

    public override string ToString() => $"{exchange}";
}
