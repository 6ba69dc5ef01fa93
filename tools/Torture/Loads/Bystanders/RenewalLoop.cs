using RaftKv.Etcd.Protocol;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Loads;

/// <summary>Renews its leases one after the other, and waits for each answer.</summary>
/// <remarks>
/// The leases are long, because short ones would expire on a busy machine. The limit of a round stands for their TTL.
/// </remarks>
internal sealed class RenewalLoop(Target target) : GrpcBystander("renewals", TimeSpan.FromSeconds(2), target)
{
    /// <summary>
    /// The <see cref="FairClock"/> ticks once for two puts. So if a renewal is as slow as a put, however slow that is,
    /// a round takes about half of its limit.
    /// </summary>
    public const int Leases = 64;

    private GrpcClient.Stream<LeaseKeepAliveResponse>? _renewals;

    public override async Task OpenAsync()
    {
        _renewals = await OpenStreamAsync("/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveResponse.Parser);
        await RenewAsync(lease: 1);
    }

    protected override async Task RunRoundAsync()
    {
        for (var lease = 1; lease <= Leases; lease++)
            await RenewAsync(lease);
    }

    private async Task RenewAsync(long lease)
    {
        await _renewals!.WriteAsync(new LeaseKeepAliveRequest { ID = lease });
        var answer = await _renewals.ReadAsync() ?? throw new IOException("the stream has ended");
        if (answer.ID != lease || answer.TTL <= 0)
            throw new IOException($"lease {lease} is lost");
    }
}
