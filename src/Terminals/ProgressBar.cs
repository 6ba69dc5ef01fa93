using System.Diagnostics;
using Spectre.Console;

namespace RaftKv.Terminals;

/// <summary>
/// A bar that shows the progress of a task, and disappears when it is disposed. It writes nothing unless the output is
/// interactive. Write no other output while it exists.
/// </summary>
internal sealed class ProgressBar : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);

    private readonly ManualResetEventSlim _ended = new();
    private readonly Thread? _thread;

    /// <param name="output">The output of the command.</param>
    /// <param name="read">Returns the progress after some time of the task. It is called on another thread.</param>
    public ProgressBar(TextWriter output, Func<TimeSpan, Progress> read)
    {
        if (!Screen.IsInteractive(output))
            return;
        _thread = new Thread(() => Draw(read)) { IsBackground = true };
        _thread.Start();
    }

    public void Dispose()
    {
        _ended.Set();
        _thread?.Join();
        _ended.Dispose();
    }

    private void Draw(Func<TimeSpan, Progress> read)
    {
        // The library would print lines that stay if the input is a pipe.
        var console = AnsiConsole.Create(new AnsiConsoleSettings { Interactive = InteractionSupport.Yes });
        console.Progress().AutoClear(true).AutoRefresh(false)
            .Columns(new ProgressBarColumn { Width = 20 }, new ElapsedTimeColumn(), new TaskDescriptionColumn())
            .Start(bars =>
            {
                // Ctrl+C would leave the cursor hidden.
                console.Cursor.Show();
                var (bar, watch) = (bars.AddTask("working", maxValue: 1), Stopwatch.StartNew());
                do
                {
                    var (share, text) = read(watch.Elapsed);
                    (bar.Value, bar.IsIndeterminate) = (share ?? 0, share is null);
                    bar.Description = Markup.Escape(text);
                    bars.Refresh();
                }
                while (!_ended.Wait(_interval));
            });
    }
}
