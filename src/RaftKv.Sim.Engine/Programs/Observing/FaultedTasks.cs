using System.Diagnostics;
using System.Reflection;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The tasks of a process that have thrown. An exception that nobody has observed may explain a failure. It fails no
/// seed, because libraries drop harmless ones.
/// </summary>
internal sealed class FaultedTasks(ProgramProcess process)
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;
    private const int MostNotes = 3;

    /// <summary>At least this many of the first and of the last unobserved exceptions are kept.</summary>
    private const int Kept = 64;

    private static readonly Type _holder = HookTable.CoreType("System.Threading.Tasks.TaskExceptionHolder");
    private static readonly FieldInfo _isHandled = _holder.GetField("m_isHandled", Hidden)!;
    private static readonly FieldInfo _task = _holder.GetField("m_task", Hidden)!;

    private readonly List<Fault> _faults = [];

    /// <param name="holder">The object in which the runtime keeps the exceptions of a task.</param>
    public void Add(object holder)
    {
        _faults.Add(new Fault(holder, process.Scheduler.NowTicks));
        if (_faults.Count < 4 * Kept)
            return;
        _faults.RemoveAll(IsObserved);
        if (_faults.Count > 2 * Kept)
            _faults.RemoveRange(Kept, _faults.Count - (2 * Kept));
    }

    /// <summary>Describes the first exception of each kind, and so observes it.</summary>
    /// <param name="isHang">False: only exceptions that have passed through the user's code count.</param>
    public IEnumerable<string> Describe(bool isHang)
    {
        _faults.RemoveAll(IsObserved);
        var found =
            from fault in _faults
            let exception = ((Task)_task.GetValue(fault.Holder)!).Exception?.InnerException
            where exception is not null
            let frames = UserFrames.Describe(new StackTrace(exception, true).GetFrames(), process.Host.Code)
            where isHang || frames.Length > 0
            orderby frames.Length == 0
            select (fault.Ticks, Exception: exception, Frames: frames);
        return found.DistinctBy(each => (each.Exception.GetType(), each.Frames)).Take(MostNotes).Select(each =>
            $"on {process.Host.Node} at {Seconds.Moment(each.Ticks)}, a task that nobody has awaited threw "
            + $"{each.Exception.GetType().Name}: {MessageOf(each.Exception)}{each.Frames}");
    }

    private static bool IsObserved(Fault fault) => _isHandled.GetValue(fault.Holder) is true;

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

    private readonly record struct Fault(object Holder, long Ticks);
}
