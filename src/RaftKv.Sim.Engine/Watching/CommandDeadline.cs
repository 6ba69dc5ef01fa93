using System.Diagnostics;

namespace RaftKv.Sim;

/// <summary>Tells the <see cref="Watchdog"/> the time limit of a command, also on the threads that it starts.</summary>
internal sealed class CommandDeadline : IDisposable
{
    private static readonly AsyncLocal<CommandDeadline?> _current = new();

    private readonly CommandDeadline? _outer = _current.Value;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly TimeSpan _timeLimit;

    public CommandDeadline(TimeSpan timeLimit)
    {
        _timeLimit = timeLimit;
        _current.Value = this;
    }

    public static bool HasPassed => _current.Value is { } deadline && deadline._clock.Elapsed >= deadline._timeLimit;

    public void Dispose() => _current.Value = _outer;
}
