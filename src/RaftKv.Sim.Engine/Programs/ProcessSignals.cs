using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>The handlers that a process has for SIGTERM. No other signal arrives in the simulated world.</summary>
internal sealed class ProcessSignals(ProgramProcess process)
{
    /// <summary>The exit code of a process that SIGTERM has ended.</summary>
    public const int Terminated = 128 + SigtermNumber;

    private const int SigtermNumber = 15;

    private readonly List<(object Registration, Action<PosixSignalContext> Handle)> _handlers = [];

    /// <summary>Whether the process has got SIGTERM.</summary>
    public bool IsTerminating { get; private set; }

    /// <summary>
    /// Returns whether an exception only says that work was cancelled. .NET's host ends with one if SIGTERM arrives
    /// during its start. A time-out of <see cref="HttpClient"/> has the same type, and is no cancellation.
    /// </summary>
    public static bool IsCancellation(Exception? problem) => problem switch
    {
        null => false,
        AggregateException several => several.InnerExceptions is [_, ..] all && all.All(IsCancellation),
        OperationCanceledException => problem.InnerException is not TimeoutException,
        _ => IsCancellation(problem.InnerException),
    };

    public void Add(object registration, PosixSignal signal, Action<PosixSignalContext> handler)
    {
        if (signal is PosixSignal.SIGTERM or (PosixSignal)SigtermNumber)
            _handlers.Add((registration, handler));
    }

    public void Remove(object registration) => _handlers.RemoveAll(handler => handler.Registration == registration);

    /// <summary>Sends SIGTERM. A process that stands still handles it when it goes on.</summary>
    public void Terminate()
    {
        IsTerminating = true;
        process.Loop.Post(_ => process.Run(_ => RunHandlers(), null), null);
    }

    /// <summary>Calls the newest handler first, as .NET does. Unless one of them cancels, the process ends.</summary>
    private void RunHandlers()
    {
        var context = new PosixSignalContext(PosixSignal.SIGTERM);
        foreach (var (_, handle) in Enumerable.Reverse(_handlers.ToArray()))
            handle(context);
        using var outside = HookTable.Leave();
        if (!context.Cancel)
            process.Exit(Terminated);
    }
}
