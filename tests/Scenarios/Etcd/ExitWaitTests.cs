using Google.Protobuf;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;
using static RaftKv.Scenarios.Etcd.MeteredMember;

namespace RaftKv.Scenarios.Etcd;

/// <summary>A call waits at the exit only while there is no room. A timer would hide a lost wake-up.</summary>
public sealed class ExitWaitTests
{
    [Fact]
    public void Answers_go_on_at_once_when_their_client_reads_again() => Run(async member =>
    {
        await member.FillAsync("big", keys: 1, valueBytes: 50_000);
        var calls = Begin(member, new RangeRequest { Key = Bytes("big/0/k"), Serializable = true }, isStalled: true);
        await member.Rig.SleepAsync(Rig.Moment);
        Assert.Contains(calls, call => call.Responses.Count == 0);

        calls.ForEach(call => call.Resume());
        await member.Rig.SleepAsync(Rig.Ms(1));

        Assert.All(calls, call => Assert.True(call.End.IsCompleted));
    });

    [Fact]
    public void A_call_that_waits_for_a_lock_holds_no_room() => Run(async member =>
    {
        var calls = Begin(member, new LockRequest { Name = Bytes("lock") }, isStalled: false);

        await member.Rig.SleepAsync(Rig.Moment);

        Assert.Single(calls, call => call.End.IsCompleted);
        Assert.Equal(0, member.Services.Memory.BytesOf(MemoryUse.Answers));
    });

    private static List<LabCall> Begin(MeteredMember member, IMessage request, bool isStalled)
    {
        var connection = new ClientConnection();
        return
        [
            .. Enumerable.Range(0, 50).Select(
                _ => new LabCall(member.Services, request, login: null, connection: connection, isStalled: isStalled)),
        ];
    }

    private static void Run(Func<MeteredMember, Task> test) =>
        MeteredMember.Run(test, new KvOptions { Memory = new MemoryAccount(10_000_000) });
}
