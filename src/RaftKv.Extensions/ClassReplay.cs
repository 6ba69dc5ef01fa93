using System.Diagnostics.CodeAnalysis;
using RaftKv.Classes;
using RaftKv.Hosting.Disk;
using RaftKv.Server;

namespace RaftKv.Extensions;

/// <summary>
/// Runs the commands in a server's data directory again, one at a time and on the caller's thread. Each gets the time,
/// the chance and the version that it had on the server. The replay only reads, so the server may still run.
/// </summary>
/// <typeparam name="T">The class.</typeparam>
[RequiresUnreferencedCode(ClassReflection.Reason)]
[RequiresDynamicCode(ClassReflection.Reason)]
public sealed class ClassReplay<T> : IDisposable
    where T : class, new()
{
    /// <summary>Other code may change every result.</summary>
    private const int MaxWarnings = 100;

    private const string MissingCommands = "The directory lacks the commands between them. Try that of another server.";

    private readonly ReplicatedClass _class = ReplicatedClass.ForServer(typeof(T));
    private readonly List<string> _warnings = [];
    private readonly StoredFiles _files;
    private readonly ClassLog _log;
    private readonly IAsyncEnumerator<ClassStep> _steps;
    private string? _differentField;

    /// <summary>Opens a directory with its kept history.</summary>
    /// <param name="dataDirectory">The <c>DataDirectory</c> of a server, or a copy of it.</param>
    /// <param name="firstCommand">
    /// The number of the command that <see cref="Step"/> runs first. Default: the oldest one in the directory.
    /// </param>
    /// <exception cref="IOException">The directory cannot be read, or the class can load no snapshot in it.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The directory does not have the first command.</exception>
    /// <exception cref="NotSupportedException">A member cannot be replicated; the message names it.</exception>
    public ClassReplay(string dataDirectory, long? firstCommand = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(dataDirectory);
        // Plain files complete each operation before they return.
        _files = HistoryFolder.OpenFilesAsync(dataDirectory).GetAwaiter().GetResult();
        _log = new ClassLog(_files, _class, Warn);
        _steps = _log.ReadAsync(firstCommand ?? 1).GetAsyncEnumerator();
        try
        {
            var first = Advance();
            if (firstCommand is { } number)
                SkipTo(number, first);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The state after the last step. Ask again after each step, and do not change it.</summary>
    public T State => (T)((ClassInstance)_log.State.Object.Instance).Value;

    /// <summary>The number of the last command that <see cref="State"/> contains.</summary>
    public long Number => _log.State.Commands;

    /// <summary>The first 100 gaps, damaged files, and results or fields that differ from the logged ones.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>Runs the next command, or begins the next version. After a gap, it first loads a snapshot.</summary>
    /// <returns><see langword="null"/> at the end of the log.</returns>
    /// <exception cref="IOException">The class cannot reach the end of the log from any snapshot.</exception>
    /// <exception cref="InvalidOperationException">The command has thrown an exception that stops a server.</exception>
    public ReplayedCommand? Step()
    {
        while (Advance() is { } step)
        {
            if (step.Call is not null)
                return new ReplayedCommand(step, _class);
        }

        return null;
    }

    /// <summary>Runs commands until a condition is false. <see cref="State"/> is then the state after it.</summary>
    /// <param name="condition">Must not change the state. It is asked after each command.</param>
    /// <returns>The first command after which it is false; <see langword="null"/> if it holds to the end.</returns>
    /// <exception cref="IOException">The class cannot reach the end of the log from any snapshot.</exception>
    /// <exception cref="InvalidOperationException">
    /// The directory lacks the command that has made it false, or a command has thrown an exception that stops
    /// a server.
    /// </exception>
    public ReplayedCommand? RunUntilFalse(Func<T, bool> condition)
    {
        ArgumentNullException.ThrowIfNull(condition);
        if (!condition(State))
        {
            throw new InvalidOperationException(
                $"The condition is false already after command {Number}, where the search begins. If the directory "
                + "has no earlier command, try that of another server, and let the servers keep more history.");
        }

        for (var lastTrue = Number; Advance() is { } step; lastTrue = step.Number)
        {
            if (condition(State))
                continue;
            return step.Call is not null
                ? new ReplayedCommand(step, _class)
                : throw new InvalidOperationException(
                    $"The condition holds after command {lastTrue}, and is false in the snapshot after command "
                    + $"{step.Number}. {step.SkipsBecause ?? MissingCommands}");
        }

        return null;
    }

    /// <summary>Closes the files.</summary>
    public void Dispose()
    {
        _steps.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _files.Dispose();
    }

    private void SkipTo(long firstCommand, ClassStep? step)
    {
        var before = Number;
        while (step is not null && Number < firstCommand - 1)
        {
            before = Number;
            step = Advance();
        }

        if (Number == firstCommand - 1)
            return;
        var problem = step?.SkipsBecause ?? $"The directory lacks command {firstCommand}.";
        var nearest = before == Number
            ? $"The nearest state is that after command {Number}."
            : $"The nearest states are those after the commands {before} and {Number}.";
        throw new ArgumentOutOfRangeException(nameof(firstCommand), $"{problem} {nearest}");
    }

    private ClassStep? Advance()
    {
        var step = _steps.MoveNextAsync().AsTask().GetAwaiter().GetResult() ? _steps.Current : null;
        if (step is { Differs: true })
            Warn($"The result differs from the logged one in {new ReplayedCommand(step, _class)}");
        if (_log.State.Comparison.DifferentField is { } field && field != _differentField)
        {
            _differentField = field;
            Warn($"The state differs from the logged one in {field}.");
        }

        return step;
    }

    private void Warn(string warning)
    {
        if (_warnings.Count < MaxWarnings)
            _warnings.Add(warning);
    }
}
