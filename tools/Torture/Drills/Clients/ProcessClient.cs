using System.Runtime.InteropServices;
using RaftKv.Fixtures.Processes;

namespace RaftKv.Torture.Drills;

/// <summary>An unchanged <c>etcdctl</c> or <c>raftkv client</c>, whose command runs until it is stopped.</summary>
/// <param name="name">Its kind in the table.</param>
/// <param name="command">The program and its arguments.</param>
/// <param name="log">The file that gets its output at the end.</param>
internal sealed class ProcessClient(string name, IReadOnlyList<string> command, string log) : DrillClient(name)
{
    private bool _isStopped;

    public ChildProcess Process { get; } = new(command, DrillRun.Variables);

    /// <summary>Whether it is as far as the fault needs.</summary>
    public required Func<ProcessClient, Task<bool>> Begins { get; init; }

    /// <summary>Whether it has what it waits for; <see langword="null"/> if it only holds something.</summary>
    public Func<ProcessClient, bool>? IsServed { get; init; }

    /// <summary>Whether the store still has its lock or lease; <see langword="null"/> if it cannot be asked.</summary>
    public Func<Task<bool>>? Holds { get; init; }

    /// <summary>The lines of its result, without the warnings that <c>etcdctl</c> logs as JSON.</summary>
    public IEnumerable<string> Output => Process.Lines.Where(line => !line.StartsWith('{'));

    public override bool IsWaiting => !Process.HasExited && IsServed?.Invoke(this) == false;

    public bool Says(string text) => Output.Any(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>Lets it give up its lock, which is no harm.</summary>
    public void Stop()
    {
        _isStopped = !Process.HasExited;
        Process.Signal(PosixSignal.SIGTERM);
    }

    public override async Task<bool> HasBegunAsync() => Process.HasExited || await Begins(this);

    public override async Task<IEnumerable<Harm>> ListHarmAsync()
    {
        List<Harm> harm =
        [
            .. Output.Where(line => line.StartsWith("progress notify", StringComparison.Ordinal))
                .Select(_ => Harm.Unasked),
        ];
        if (Process.HasExited && !_isStopped)
            harm.Add(IsServed is null ? Harm.Lost : Harm.Ended);
        else if (Holds is not null && !await Holds())
            harm.Add(Harm.Lost);
        else if (IsWaiting)
            harm.Add(Harm.Unserved);
        return harm;
    }

    public override async ValueTask DisposeAsync()
    {
        Process.Dispose();
        await File.AppendAllLinesAsync(log, [$"== {Name}: {string.Join(' ', command)}", .. Process.Lines]);
    }
}
