using System.Diagnostics;
using Labs.Rules;
using RaftKv.Diagnostics;
using RaftKv.Sim;

namespace Labs.Simulation;

/// <summary>Runs the student's code, and turns exceptions, floods and broken rules into a verdict.</summary>
/// <param name="run">The run.</param>
/// <param name="observer">Watches the calls.</param>
/// <param name="describeServers">Returns a line for each server.</param>
internal sealed class Supervisor(ScenarioRun run, ICallObserver observer, Func<IEnumerable<string>> describeServers)
{
    private const int MostHostCallsAtOnce = 10_000;
    private const int MostMessagesInOneSecond = 50_000;

    private int _hostCalls;
    private long _second;
    private long _messagesBeforeSecond;

    /// <summary>The number of messages that the servers have sent.</summary>
    public long Messages { get; private set; }

    /// <summary>The event that runs now, or ran last.</summary>
    public Call? Current { get; private set; }

    /// <summary>Runs one event of a server. After a setback, a missing entry is blamed on that earlier event.</summary>
    public void Run(int id, string action, object? subject, string? from, Setback? setback, Action code)
    {
        if (run.World.Failure is not null)
            return;
        var call = Current = new Call(run.Seed, run.World.Now, id, action, subject, from);
        _hostCalls = 0;
        observer.Begins(call);
        try
        {
            code();
        }
        catch (InvariantViolationException violation)
        {
            Fail(violation, call, violation.Invariant == Rule.ApplyInOrder.Text ? setback : null);
        }
        catch (NotWrittenException missing)
        {
            Fail(new Rule("The methods of this lab are written").Broken(missing.Message), call);
        }
        catch (Exception exception)
        {
            var rule = new Rule($"Your code throws no {exception.GetType().Name}");
            Fail(rule.Broken($"{exception.Message}{PlaceOf(exception)}"), call, setback);
        }
        finally
        {
            observer.Ends();
        }
    }

    /// <summary>Ends the run, and adds the event and the variables of all servers to the facts.</summary>
    public void Fail(InvariantViolationException violation, Call? call = null, Setback? setback = null)
    {
        if (run.World.Failure is not null)
            return;
        List<string> lines = [violation.Message[$"{violation.Invariant}: ".Length..]];
        lines.AddRange(EventsOf(call, setback));
        lines.AddRange(describeServers());
        lines.Add("The run ends here");
        run.Fail(violation.Invariant, string.Join('\n', lines));
    }

    public void CountHostCall()
    {
        if (++_hostCalls > MostHostCallsAtOnce)
            throw Rule.NoFlood.Broken($"One event calls the host over {MostHostCallsAtOnce} times. Does a loop end?");
    }

    public void CountMessage()
    {
        var second = (long)run.World.Now.TotalSeconds;
        if (second != _second)
            (_second, _messagesBeforeSecond) = (second, Messages);
        if (++Messages - _messagesBeforeSecond > MostMessagesInOneSecond)
        {
            throw Rule.NoFlood.Broken($"The servers send over {MostMessagesInOneSecond} messages in one second. "
                + "Does each reply cause another request, or does each heartbeat add another timer?");
        }
    }

    private static string[] EventsOf(Call? call, Setback? setback)
    {
        if (call is null)
            return [];
        if (setback is not var (earlier, reached))
            return [$"The event: {call}"];
        return
        [
            $"At {earlier.At.TotalSeconds:F6} s, n{earlier.Id} took its service back from index {reached} to an older "
                + "snapshot, and it has not applied the entries between them again.",
            $"The event: {earlier}",
            $"It shows in this later event: {call}",
        ];
    }

    /// <summary>Names the innermost method of the student's code in the stack of an exception.</summary>
    private static string PlaceOf(Exception exception)
    {
        foreach (var frame in new StackTrace(exception, fNeedFileInfo: true).GetFrames())
        {
            if (frame.GetMethod() is not { DeclaringType: { } type } method || frame.GetFileName() is not { } file)
                continue;
            if (type.Assembly != typeof(Supervisor).Assembly)
                return $" Thrown in {method.Name}, {Path.GetFileName(file)} line {frame.GetFileLineNumber()}.";
        }

        return "";
    }
}
