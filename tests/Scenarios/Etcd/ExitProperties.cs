using FsCheck.Xunit;
using RaftKv.Etcd.Exit;
using RaftKv.Etcd.Protocol;
using RaftKv.KeyValue;
using RaftKv.Rigs;
using RaftKv.Scheduling;
using Xunit;

namespace RaftKv.Scenarios.Etcd;

/// <summary>Readers of any sizes and speeds stay within their memory, all get responses, and none leaves any.</summary>
public sealed class ExitProperties
{
    private const long LimitBytes = 20_000_000;

    /// <summary>More than the longest response takes with its connection's copy.</summary>
    private const long MostBytes = 600_000;

    [Property(MaxTest = 40, EndSize = 40)]
    public void Every_reader_of_answers_is_served(Reader[] readers) =>
        Run(member => ReadAsync(member, member.Services.Answers, readers));

    [Property(MaxTest = 40, EndSize = 40)]
    public void Every_watcher_is_served(Reader[] readers) =>
        Run(member => ReadAsync(member, member.Services.Events, readers));

    [Property(MaxTest = 40, EndSize = 40)]
    public void A_watcher_never_waits_for_those_with_much_longer_events(Reader[] readers) => Run(async member =>
    {
        var queue = member.Services.Events;
        var others = ReadAsync(member, queue, [.. readers.Where(reader => reader.Bytes > 100_000)]);
        var fast = NewReservation(member, queue, new ClientConnection());

        while (!others.IsCompleted)
        {
            Assert.True(queue.AdmitAsync(fast, new AnswerSize(30_000, 30_000)).AsTask().IsCompleted);
            fast.Dispose();
            await member.Rig.SleepAsync(Rig.Moment);
        }

        await others;
    });

    /// <summary>Each reader asks for more until all have had three responses, so none is served by default.</summary>
    private static async Task ReadAsync(MeteredMember member, ExitQueue queue, Reader[] readers)
    {
        var proxy = new ClientConnection();
        var unserved = readers.Length;
        var deadline = member.Rig.Now + (4 * Rig.Ms(readers.Sum(reader => reader.FlushMs)));

        await Task.WhenAll(readers.Select(RunAsync));

        Assert.Equal(0, queue.Memory.BytesOf(queue.Use));
        Assert.Empty(queue.Holders);
        Assert.Empty(queue.Waiting);

        async Task RunAsync(Reader reader)
        {
            using var held = NewReservation(member, queue, reader.IsBehindProxy ? proxy : new ClientConnection());
            for (var responses = 1; unserved > 0; responses++)
            {
                Assert.True(member.Rig.Now <= deadline, "a reader starves");
                Assert.True(await queue.AdmitAsync(held, new AnswerSize(reader.Bytes, reader.Bytes)));
                held.AddUnsent(reader.Bytes, mayRefuse: false);
                var most = queue.Memory.LimitOf(queue.Use) + MostBytes;
                Assert.InRange(queue.Memory.BytesOf(queue.Use), reader.Bytes, most);
                held.BeginSending();
                await member.Rig.SleepAsync(Rig.Ms(reader.FlushMs));
                held.EndSending();
                if (responses == 3)
                    unserved--;
            }
        }
    }

    private static Reservation NewReservation(MeteredMember member, ExitQueue queue, ClientConnection client) => new(
        queue,
        new LabCall(member.Services, new WatchRequest(), login: null, connection: client) { IsTrickling = true });

    private static void Run(Func<MeteredMember, Task> test) =>
        MeteredMember.Run(test, new KvOptions { Memory = new MemoryAccount(LimitBytes) });

    public sealed record Reader(byte Size, byte Slowness, byte Kind)
    {
        public long Bytes => 5_000 + (2_000 * Size);

        public long FlushMs => 50 + (10 * Slowness);

        public bool IsBehindProxy => Kind % 4 == 3;
    }
}
