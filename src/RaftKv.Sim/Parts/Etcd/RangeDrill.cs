using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Sim.Etcd;
using static RaftKv.Sim.Parts.EtcdLab;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Reads a range of several pages for a client that stalls. The member must spread the work over its turns, count the
/// memory of the answer as long as it holds it, and keep no history for it.
/// </summary>
internal sealed class RangeDrill(Rig rig, EtcdLab lab)
{
    private const int Keys = 2 * PageKeys;
    private const int ValueBytes = 300;

    public async Task RunAsync()
    {
        var member = lab.AnyMember;
        var server = lab.Cluster.Servers.Single(each => each.Node.Memory == member.Memory);
        for (var key = 0; key < Keys; key++)
            await lab.AskAsync<PutResponse>(
                member, new PutRequest { Key = Bytes($"r{key}"), Value = Bytes(new string('v', ValueBytes)) });
        var turns = 0;
        server.Turns.PostTurn = (turn, state) =>
        {
            turns++;
            rig.Platform.Loop.Post(turn, state);
        };

        var isSorted = rig.OneIn(2);
        var range = new RangeRequest
        {
            Key = Bytes("r"),
            RangeEnd = Bytes("s"),
            SortTarget = isSorted ? RangeRequest.Types.SortTarget.Mod : default,
        };
        var request = rig.Any<IMessage>(range, new TxnRequest { Success = { new RequestOp { RequestRange = range } } });
        var stalled = new LabCall(member, request, Login.Root) { IsStalled = true };
        await rig.SleepAsync(Rig.Moment);
        var answer = stalled.Responses.Single() as RangeResponse ?? ((TxnResponse)stalled.Responses[0])
            .Responses[0].ResponseRange;
        rig.Equal("the number of keys", answer.Kvs.Count, Keys);
        var slices = request == range ? 0 : Keys / lab.Limits.KeysPerTurn;
        rig.Between(
            "the number of turns", turns - (Keys / PageKeys) - slices, isSorted ? 1 : 0, isSorted ? 2 * Keys : 1);
        rig.Between(
            "the memory of an unread answer",
            member.Memory.BytesOf(MemoryUse.Answers),
            Keys * ValueBytes,
            3 * Keys * ValueBytes);
        rig.Equal("the number of pins of the history", server.StateMachine.State.Pins, 0);
        rig.Says(
            "the error for a second large range",
            (await lab.CallAsync(member, range, Login.Root)).Error?.Text,
            "too many requests");
        var small = new LabCall(member, new RangeRequest { Key = Bytes("r0") }, Login.Root) { IsStalled = true };
        await rig.UntilAsync("a small range, which needs no memory,", () => small.End.IsCompleted, Rig.Moment);
        stalled.Cancel();
        await stalled.End;
        await lab.AskAsync<RangeResponse>(member, range);
        rig.Equal("the memory of no answer", member.Memory.BytesOf(MemoryUse.Answers), 0L);
    }
}
