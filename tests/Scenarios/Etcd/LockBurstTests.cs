using RaftKv.Etcd.Protocol;
using RaftKv.Rigs;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

public sealed class LockBurstTests
{
    private const int Callers = 1_500;

    [Fact]
    public void Callers_who_come_together_share_their_reads_and_get_the_lock_in_turn() => Run(async member =>
    {
        await member.BeginAllAsync(Callers, i => new LeaseGrantRequest { ID = i + 1, TTL = 3_600 });
        var before = member.Server.Turns.Total;

        var calls = Enumerable.Range(1, Callers).ToDictionary(
            lease => (long)lease, lease => member.Begin(new LockRequest { Name = Bytes("q"), Lease = lease }));
        await member.Rig.SleepAsync(Rig.Ms(3_000));

        Assert.InRange(member.Server.Turns.Total - before, Callers, 100 * Callers);
        var keys = (RangeResponse)(await member.CallAsync(Below("q"))).Responses[0];
        var line = keys.Kvs.OrderBy(key => key.CreateRevision).ToList();
        Assert.Equal(Callers, line.Count);
        foreach (var key in line[3..^3])
            calls[key.Lease].Cancel();
        await member.Rig.SleepAsync(Rig.Ms(3_000));
        foreach (var key in line[..3].Concat(line[^3..]))
        {
            Assert.Equal(key.Lease, Assert.Single(calls, call => call.Value.Responses.Count > 0).Key);
            calls.Remove(key.Lease);
            await member.CallAsync(new UnlockRequest { Key = key.Key });
        }
    });
}
