using System.Runtime.CompilerServices;
using RaftKv.Extensions;
using Xunit;

namespace Samples;

// Replays the data directory in the variable JOBS_DIRECTORY. Without it, the tests are skipped.
public sealed class ProductionTests
{
    private static readonly string? _directory = Environment.GetEnvironmentVariable("JOBS_DIRECTORY");

    [WithDirectory]
    public void NoCommandHasLostAJob()
    {
        using var replay = new ClassReplay<JobQueue>(_directory!);
        var culprit = replay.RunUntilFalse(q => q.Count() is var n
            && n.Added == n.Ready + n.Running + n.Paused + n.Done + n.Dead);
        Assert.True(culprit is null, $"{culprit}");
        Assert.Empty(replay.Warnings);
    }

    [WithDirectory]
    public void OneCommandRepeatsItsResult()
    {
        var number = long.Parse(Environment.GetEnvironmentVariable("JOBS_COMMAND") ?? "1", provider: null);
        using var replay = new ClassReplay<JobQueue>(_directory!, firstCommand: number);
        var command = replay.Step();
        Assert.False(command?.DiffersFromLog, $"{command}");
    }

    private sealed class WithDirectoryAttribute : FactAttribute
    {
        public WithDirectoryAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
            : base(file, line) =>
            Skip = _directory is null ? "JOBS_DIRECTORY is not set" : null;
    }
}
