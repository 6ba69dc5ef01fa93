using RaftKv.Terminals;

namespace RaftKv.Sim.Commands;

/// <summary>Prints a line about a long task every few seconds, if the output is interactive.</summary>
/// <remarks>
/// The engine draws no bar: each of its dependencies decides the version of that library in the programs that users
/// test.
/// </remarks>
internal sealed class ProgressLines : IDisposable
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(3);

    private readonly ManualResetEventSlim _ended = new();
    private readonly Thread? _thread;

    /// <param name="output">The output of the command.</param>
    /// <param name="read">Returns the line. It is called on another thread.</param>
    public ProgressLines(TextWriter output, Func<string> read)
    {
        if (!Screen.IsInteractive(output))
            return;
        _thread = new Thread(() =>
        {
            for (var waited = _interval; !_ended.Wait(_interval); waited += _interval)
                output.WriteLine($"{waited:c}  {read()}");
        });
        _thread.IsBackground = true;
        _thread.Start();
    }

    public void Dispose()
    {
        _ended.Set();
        _thread?.Join();
        _ended.Dispose();
    }
}
