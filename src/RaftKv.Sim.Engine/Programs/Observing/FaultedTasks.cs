using System.Diagnostics;
using System.Threading.Channels;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The tasks of a process that have thrown. An exception that nobody has observed may explain a failure. Only one of
/// the user's own code fails a seed, because libraries drop harmless ones.
/// </summary>
internal sealed class FaultedTasks(ProgramProcess process)
{
    private const int MostNotes = 3;

    /// <summary>At least this many of the first and of the last unobserved exceptions are kept.</summary>
    private const int Kept = 64;

    /// <summary>A running process may await a task so long after it has failed.</summary>
    private static readonly TimeSpan _grace = TimeSpan.FromSeconds(10);

    private readonly List<Fault> _faults = [];

    /// <param name="holder">The object in which the runtime keeps the exceptions of a task.</param>
    public void Add(object holder)
    {
        _faults.Add(new Fault(holder, process.Scheduler.NowTicks, process.Loop.ActiveTime));
        if (_faults.Count < 4 * Kept)
            return;
        _faults.RemoveAll(IsObserved);
        if (_faults.Count > 2 * Kept)
            _faults.RemoveRange(Kept, _faults.Count - (2 * Kept));
    }

    /// <summary>Describes the first exception of each kind, and forgets all that it describes.</summary>
    /// <param name="isHang">False: only exceptions that have passed through the user's code count.</param>
    public IEnumerable<string> Describe(bool isHang)
    {
        _faults.RemoveAll(IsObserved);
        var found =
            from fault in _faults
            let exception = TaskInternals.ExceptionOf(fault.Holder)
            where exception is not null
            let frames = UserFrames.Describe(new StackTrace(exception, true).GetFrames(), process.Host.Code)
            where isHang || frames.Length > 0
            orderby frames.Length == 0
            select (Fault: fault, Exception: exception, Frames: frames);
        var all = found.ToArray();
        _faults.RemoveAll(fault => isHang || Array.Exists(all, each => each.Fault == fault));
        return all.DistinctBy(each => (each.Exception.GetType(), each.Frames)).Take(MostNotes)
            .Select(each => Describe(each.Fault, each.Exception, each.Frames));
    }

    /// <summary>
    /// Describes the first exception that fails the seed, when the run has ended; null: there is none.
    /// </summary>
    public string? FindLost() => (
        from fault in _faults
        where !IsObserved(fault) && (process.Host.HasEnded || process.Loop.ActiveTime - fault.ActiveTime >= _grace)
        let exception = TaskInternals.ExceptionOf(fault.Holder)
        // Injected faults and stops cause these.
        where exception is not (null or IOException or TimeoutException or ObjectDisposedException
            or OperationCanceledException or UnauthorizedAccessException)
        let stack = new StackTrace(exception, true).GetFrames()
        let thrower = Array.Find(stack, frame => !IsPassedOver(frame, exception))
        where thrower is not null && UserFrames.IsOfUser(thrower, process.Host.Code)
        select Describe(fault, exception, UserFrames.Describe(stack, process.Host.Code))).FirstOrDefault();

    private string Describe(Fault fault, Exception exception, string frames) =>
        $"on {process.Host.Node} at {Seconds.Moment(fault.Ticks)}, a task that nobody has awaited threw "
        + $"{exception.GetType().Name}: {MessageOf(exception)}{frames}";

    /// <summary>
    /// The framework throws for its caller, as LINQ does for an empty list. But it also throws because of a fault or a
    /// stop: in the code of the network, for a closed channel or collection, or with an outage as the cause.
    /// </summary>
    private static bool IsPassedOver(StackFrame frame, Exception exception) =>
        frame.GetMethod() is not { DeclaringType: { } type } method
        || method.Module == typeof(object).Module
        || (!UserFrames.IsOfProgram(frame) && !type.IsIn("System.Net") && !type.IsIn("Microsoft.AspNetCore")
            && !type.Name.StartsWith("BlockingCollection", StringComparison.Ordinal)
            && exception is not ChannelClosedException && !Outages.Explain(exception));

    private static bool IsObserved(Fault fault) => TaskInternals.IsObserved(fault.Holder);

    /// <summary>A program can compute a message with code of its own.</summary>
    private static string MessageOf(Exception exception)
    {
        try
        {
            return OneLine.Of(exception.Message);
        }
        catch (Exception problem)
        {
            return $"(its message throws {problem.GetType().Name})";
        }
    }

    private readonly record struct Fault(object Holder, long Ticks, TimeSpan ActiveTime);
}
