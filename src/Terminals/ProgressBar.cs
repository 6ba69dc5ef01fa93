using System.Diagnostics;

namespace RaftKv.Terminals;

/// <summary>
/// A line that shows the progress of a task, and disappears when it is disposed. It writes nothing unless the output is
/// interactive. Write no other output while it exists.
/// </summary>
/// <remarks>
/// This is no library's bar, because the simulator's engine shows it. Each dependency of the engine would also decide
/// the version of that library in the programs that users test.
/// </remarks>
internal sealed class ProgressBar : IDisposable
{
    private const string ClearRestOfLine = "\e[K";
    private const int DefaultWidth = 80;
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);

    private readonly ManualResetEventSlim _ended = new();
    private readonly Thread? _thread;

    /// <param name="output">The output of the command.</param>
    /// <param name="read">Returns the progress after some time of the task. It is called on another thread.</param>
    public ProgressBar(TextWriter output, Func<TimeSpan, Progress> read)
    {
        if (!Screen.IsInteractive(output))
            return;
        _thread = new Thread(() => Draw(output, read)) { IsBackground = true };
        _thread.Start();
    }

    public void Dispose()
    {
        _ended.Set();
        _thread?.Join();
        _ended.Dispose();
    }

    private void Draw(TextWriter output, Func<TimeSpan, Progress> read)
    {
        var watch = Stopwatch.StartNew();
        double? lastShare = null;
        do
        {
            var progress = read(watch.Elapsed);
            // A task that begins again, such as the backup of the next shard, gets a new forecast.
            if (progress.Share < lastShare)
                watch.Restart();
            lastShare = progress.Share;
            var line = progress.Line(watch.Elapsed);
            // A line that wraps cannot be overwritten.
            var room = (Console.WindowWidth > 0 ? Console.WindowWidth : DefaultWidth) - 1;
            output.Write($"{line[..Math.Min(line.Length, room)]}{ClearRestOfLine}\r");
        }
        while (!_ended.Wait(_interval));
        output.Write(ClearRestOfLine);
    }
}
