using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Scenarios.Server.StateMachines;

/// <summary>Ordinary mistakes in a user's cut or restore lose no command.</summary>
public sealed class SnapshotSlipTests
{
    private const int Commands = 30;

    [Theory]
    [InlineData("not rewound", "has saved snapshot")]
    [InlineData("not seekable", "has saved snapshot")]
    [InlineData("not flushed", "has got an empty snapshot")]
    [InlineData("closed", "no readable stream")]
    [InlineData("changed later", "The stream of CutAsync had")]
    public void A_corrected_build_finds_all_confirmed_commands(string slip, string logged) => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1) { Configure = BuildLab.WithFrequentSnapshots };
        var server = await lab.StartAsync(1, new GatedText { StreamOf = text => StreamWith(slip, text) });
        var confirmed = "";
        for (var count = 0; count < Commands; count++)
            confirmed = (await server.SubmitAsync("x")).Result ?? confirmed;
        await rig.SleepAsync(BuildLab.Long);
        await lab.StopAsync(1);

        var corrected = await lab.StartAsync(1);

        Assert.NotEmpty(confirmed);
        Assert.StartsWith(confirmed, (await corrected.SubmitAsync("a")).Result, StringComparison.Ordinal);
        Assert.Contains(rig.Lines, line => $"{line}".Contains(logged, StringComparison.Ordinal));
    });

    [Fact]
    public void A_state_that_stays_empty_still_frees_its_log() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1)
        {
            Configure = options => BuildLab.WithFrequentSnapshots(options) with { MaxLogBytes = 16 * 1024 },
        };
        var server = await lab.StartAsync(1);

        for (var count = 0; count < 1_000; count++)
            Assert.Equal("", (await server.SubmitAsync("")).Result);

        Assert.InRange(server.Replica.Raft.Snapshot.Index.Value, 800, 1_010);
    });

    [Fact]
    public void A_single_read_gets_a_snapshot_of_many_chunks() => Rig.Run(async rig =>
    {
        var lab = new BuildLab(rig, count: 1) { Configure = BuildLab.WithFrequentSnapshots };
        var server = await lab.StartAsync(1);
        for (var count = 0; count < Commands; count++)
            await server.SubmitAsync(new string('x', 100_000));
        await rig.SleepAsync(BuildLab.Long);
        await lab.StopAsync(1);

        var restarted = await lab.StartAsync(1, new GatedText { BytesOfOnlyRead = 4_000_000 });

        Assert.Equal(Commands * 100_000, (await restarted.SubmitAsync("")).Result!.Length);
    });

    private static Stream StreamWith(string slip, string text)
    {
        if (slip == "not seekable")
            return PipeReader.Create(new ReadOnlySequence<byte>(Encoding.UTF8.GetBytes(text))).AsStream();
        var stream = slip == "changed later" ? new GrowingStream() : new MemoryStream();
        if (slip != "not flushed")
            stream.Write(Encoding.UTF8.GetBytes(text));
        if (slip == "closed")
            stream.Dispose();
        return stream;
    }

    private sealed class GrowingStream : MemoryStream
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (Position == 0)
                SetLength(Length + 1);
            return base.ReadAsync(buffer, cancellationToken);
        }
    }
}
