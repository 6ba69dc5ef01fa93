using System.Globalization;
using RaftKv.Extensions;
using RaftKv.Hosting.Disk;
using RaftKv.Hosting.Threading;
using RaftKv.Rigs;
using Xunit;

namespace RaftKv.Parts.Hosting;

/// <summary>Each thread that can run a class has its creator's cultures, and nothing else of its context.</summary>
public sealed class ThreadCulturesTests
{
    private static readonly Context _expected = new("1,5", "1;5", Trace: null);

    private readonly AsyncLocal<string?> _trace = new();

    [Fact]
    public async Task The_loop_keeps_its_cultures_when_the_disk_thread_takes_it_over()
    {
        SetContext();
        using var loop = new LoopThread("cultures", fault => Assert.Fail(fault.Message));
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        using var disk = new DiskThread("disk of cultures", loop);
        var flushing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var flushed = new TaskCompletionSource();
        List<(Thread Thread, Context Context)> seen = [];

        await loop.RunAsync(() =>
        {
            seen.Add((Thread.CurrentThread, ReadContext()));
            _ = disk.RunAsync(Hang, isQuick: true).AsTask();
        });
        await flushing.Task;
        await loop.RunAsync(() => seen.Add((Thread.CurrentThread, ReadContext())));
        flushed.SetResult();

        Assert.NotSame(seen[0].Thread, seen[1].Thread);
        Assert.Equal([_expected, _expected], seen.Select(each => each.Context));

        void Hang()
        {
            flushing.SetResult();
            flushed.Task.Wait();
        }
    }

    [Fact]
    public async Task The_threads_of_a_class_have_the_cultures_of_their_creator()
    {
        SetContext();
        using var threads = new ClassThreads("cultures");
        Context? seen = null;

        await threads.RunAsync(() => seen = ReadContext());

        Assert.Equal(_expected, seen);
    }

    private void SetContext()
    {
        CultureInfo.CurrentCulture = new CultureInfo("") { NumberFormat = { NumberDecimalSeparator = "," } };
        CultureInfo.CurrentUICulture = new CultureInfo("") { NumberFormat = { NumberDecimalSeparator = ";" } };
        _trace.Value = "the creator's trace";
    }

    private Context ReadContext() => new(
        1.5.ToString(CultureInfo.CurrentCulture), 1.5.ToString(CultureInfo.CurrentUICulture.NumberFormat),
        _trace.Value);

    private sealed record Context(string Number, string NumberInUI, string? Trace);
}
