using RaftKv.KeyValue;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>
/// Checks that a member sends each renewal in the instant in which it has read it. The oracle judges the answers.
/// </summary>
internal sealed class RenewalCheck(EtcdSettings settings, Action<string, string> fail)
{
    public const string Property = "a renewal never waits for a timer";

    private readonly List<(OpenCall Call, long Lease)> _unsent = [];

    public void Asked(OpenCall call, long lease)
    {
        // Other users first wait for the check of their permissions.
        if (settings.Mix.Users == 0 || call.Exchange.Login == Login.Root)
            _unsent.Add((call, lease));
    }

    /// <summary>Call this when the member's Clerk begins a renewal of one or more leases.</summary>
    public void Sent(KvRequest request) => _unsent.RemoveAll(renewal => request.Leases.Contains(renewal.Lease));

    public void InstantEnded()
    {
        foreach (var (call, lease) in _unsent)
        {
            if (call.Served is { IsEnding: false, Cancellation.IsCancellationRequested: false })
                fail(Property, $"has read the renewal of the lease {lease} in {call}, and has not sent it");
        }

        _unsent.Clear();
    }
}
