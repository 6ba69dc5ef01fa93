using RaftKv.Etcd;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Sim.Etcd;
using static RaftKv.Sim.Parts.EtcdLab;

namespace RaftKv.Sim.Parts;

/// <summary>
/// Checks what a client of a watch cannot demand under faults: when it gets progress, how full its fragments are, what
/// the member counts, and that a client who does not read holds up nobody for long.
/// </summary>
internal sealed class WatchDrill(Rig rig, EtcdLab lab)
{
    private readonly EtcdServices _member = lab.AnyMember;

    public async Task RunAsync()
    {
        await SplitAsync();
        await ReportProgressAsync();
        await CancelAsync();
        await TakeTurnsAsync();
        await StallAsync();
        rig.Equal("the counts of streams and watches", (_member.Watches.Streams, _member.Watches.Watches), (0, 0));
    }

    private static WatchRequest Create(string key, bool wantsProgress = false) =>
        new() { CreateRequest = new() { Key = Bytes(key), ProgressNotify = wantsProgress } };

    private Task<PutResponse> PutAsync(string key, int bytes = 1) =>
        lab.AskAsync<PutResponse>(_member, new PutRequest { Key = Bytes(key), Value = Bytes(new string('v', bytes)) });

    /// <summary>Takes the responses that have arrived a moment from now.</summary>
    private async Task<List<WatchResponse>> TakeAsync(LabCall stream)
    {
        await rig.SleepAsync(Rig.Moment);
        var responses = stream.Responses.Cast<WatchResponse>().ToList();
        stream.Responses.Clear();
        return responses;
    }

    private async Task SplitAsync()
    {
        for (var key = 0; key < 5; key++)
            await PutAsync($"w{key}", rig.Any(1, 100, 150, 300));
        var range = new RangeRequest { Key = Bytes("w"), RangeEnd = Bytes("x") };
        var create = new WatchCreateRequest
        {
            Key = range.Key,
            RangeEnd = range.RangeEnd,
            PrevKv = true,
            Fragment = true,
        };
        var stream = new LabCall(_member, new WatchRequest { CreateRequest = create }, Login.Root);
        rig.Equal("the number of responses to a watch of the future", (await TakeAsync(stream)).Count, 1);

        var parts = new LabCall(_member, range, Login.Root, path: MethodPaths.RangeStream);
        await parts.End;
        RequireFull(
            parts.Responses.Cast<RangeStreamResponse>()
                .Select(part => part.RangeResponse.Kvs.Select(pair => pair.CalculateSize())),
            0);
        await lab.AskAsync<DeleteRangeResponse>(
            _member, new DeleteRangeRequest { Key = range.Key, RangeEnd = range.RangeEnd });
        RequireFull(
            (await TakeAsync(stream)).Select(fragment => fragment.Events.Select(change => change.CalculateSize())), 50);
        stream.Cancel();
    }

    /// <summary>Each part must fit into a message, and would not with the first item of the next.</summary>
    private void RequireFull(IEnumerable<IEnumerable<int>> parts, int overheadBytes)
    {
        var most = lab.Limits.MaxRequestBytes;
        var sizes = parts.ToList();
        foreach (var (part, next) in sizes.Zip(sizes.Skip(1).Append([most])))
            rig.Between("the bytes of a part", part.Sum(), most - overheadBytes - next.First() + 1, most);
    }

    /// <summary>As in etcd, a watch that asks for it gets progress after each interval without an event.</summary>
    private async Task ReportProgressAsync()
    {
        var began = rig.Now;
        var stream = new LabCall(_member, Create("0", wantsProgress: true), Login.Root);
        await TakeAsync(stream);
        var timers = rig.Host.Time.ArmedTimers;
        stream.Send(Create("1", wantsProgress: true));
        stream.Send(Create("2"));
        await TakeAsync(stream);
        rig.Between("the timers after further watches of a stream", rig.Host.Time.ArmedTimers, 1, timers);
        rig.Equal("the counts of streams and watches", (_member.Watches.Streams, _member.Watches.Watches), (1, 3));
        rig.Between("their memory", _member.Memory.BytesOf(MemoryUse.Watches), 3 * 768, 3 * 800);
        for (var intervals = 1; intervals <= 3; intervals++)
        {
            long written = rig.Below(4);
            var revision = (await PutAsync($"{written}")).Header.Revision;
            stream.Send(new WatchRequest { ProgressRequest = new() });
            Require(await TakeAsync(stream), revision, written < 3 ? [written, -1] : [-1]);
            await rig.SleepAsync(began + (lab.Limits.ProgressInterval * intervals) - rig.Now);
            Require(await TakeAsync(stream), revision, [.. new long[] { 0, 1 }.Except([written])]);
        }

        stream.Cancel();
    }

    private void Require(List<WatchResponse> responses, long revision, long[] watches) => rig.Equal(
        "the watches and revisions of the responses",
        string.Join(' ', responses.Select(response => $"{response.WatchId}@{response.Header.Revision}")),
        string.Join(' ', watches.Select(watch => $"{watch}@{revision}")));

    /// <summary>A cancelled watch gets one answer and no more events. Its id is not given out again.</summary>
    private async Task CancelAsync()
    {
        var stream = new LabCall(_member, Create("0"), Login.Root);
        var cancel = new WatchRequest { CancelRequest = new() { WatchId = 0 } };
        stream.Send(cancel);
        stream.Send(cancel);
        stream.Send(Create("0"));
        var answers = (await TakeAsync(stream)).Select(response => (response.WatchId, response.Canceled));
        rig.Same("the answers to a cancellation between two watches", answers, [(0, false), (0, true), (1, false)]);
        var revision = (await PutAsync("0")).Header.Revision;
        Require(await TakeAsync(stream), revision, [1]);
        stream.Cancel();
    }

    /// <summary>One turn serves the watches of a stream until it reaches any of its limits.</summary>
    private async Task TakeTurnsAsync()
    {
        const int Watches = 16;
        const int ValueBytes = 333;
        var stream = new LabCall(_member, Create("0"), Login.Root);
        for (var watches = 1; watches < Watches; watches++)
            stream.Send(Create("0"));
        await PutAsync("0");
        await TakeAsync(stream);
        stream.Flushes.Clear();
        await PutAsync("0", ValueBytes);
        await rig.SleepAsync(Rig.Moment);
        var limits = lab.Limits;
        // A change counts with its key, and with the value before it.
        var byBytes = (int)Math.Ceiling(limits.BytesPerTurn / (ValueBytes + 2.0));
        var perTurn = new[] { limits.WatchesPerTurn, limits.RevisionsPerTurn, byBytes }.Min();
        var expected = Enumerable.Range(1, Watches).Chunk(perTurn).Select(turn => turn[^1]);
        rig.Same("the responses after each turn", stream.Flushes, expected);
        stream.Cancel();
    }

    private async Task StallAsync()
    {
        const int ValueBytes = 300;
        var account = _member.Memory;
        var stalled = new LabCall(_member, Create("0"), Login.Root);
        var reader = new LabCall(_member, Create("1"), Login.Root);
        await TakeAsync(reader);
        stalled.IsStalled = true;
        await PutAsync("0", ValueBytes);
        await TakeAsync(stalled);
        var held = account.BytesOf(MemoryUse.Events);
        rig.Between("the memory of an unread event", held - KvEvent.ObjectsBytes, 2 * ValueBytes, (2 * ValueBytes) + 2);

        var isFull = rig.OneIn(2);
        var ballast = account.ShareOf(MemoryUse.Events) - held - (isFull ? 0 : 1);
        account.Add(MemoryUse.Events, ballast);
        await PutAsync("1");
        await rig.SleepAsync(Rig.Ms(700));
        rig.Equal("the number of early events", reader.Responses.Count, isFull ? 0 : 1);
        await rig.SleepAsync(Rig.Ms(500));
        rig.Equal("the number of events", reader.Responses.Count, 1);
        rig.Equal("whether the stalled stream has ended", stalled.End.IsCompleted, isFull);
        account.Add(MemoryUse.Events, -ballast);
        stalled.Cancel();
        reader.Cancel();
        await rig.SleepAsync(Rig.Moment);
        rig.Equal("the memory of no events", account.BytesOf(MemoryUse.Events), 0L);
    }
}
