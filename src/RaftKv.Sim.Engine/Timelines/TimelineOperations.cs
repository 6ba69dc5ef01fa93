using RaftKv.Sim.Faults;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Timelines;

/// <summary>Finds the begin and the end of each operation in the trace, for example "calls c1.7 append …".</summary>
internal static class TimelineOperations
{
    public static IEnumerable<Timeline.Operation> Of(
        IReadOnlyList<TraceLine> lines, string[] hosts, long end, IReadOnlyList<WrongCall> contradiction)
    {
        var repeated = new Dictionary<Incident, string>();
        var open = new Dictionary<string, (int Lane, long Ticks, string Text)>(StringComparer.Ordinal);
        foreach (var line in lines.Where(line => line.Kind == TraceKind.Client))
        {
            var words = line.Text.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries);
            if (words is not [var verb, var name, var rest])
                continue;
            name = name.TrimEnd(':');
            if (verb == "calls")
            {
                open[name] = (Array.IndexOf(hosts, line.Node), line.TimeTicks, rest);
                if (line.Incident is { } incident)
                    ShowOnlyCallsOfHistory(incident, name);
            }
            else if (open.Remove(name, out var call))
            {
                var text = verb == "done" ? rest : call.Text;
                yield return Ended(name, call, Timeline.Micros(line.TimeTicks), text, verb);
            }
        }

        foreach (var (name, call) in open)
            yield return Ended(name, call, end, call.Text, "waits");

        // The calls that a repeated operation makes say more than its name.
        void ShowOnlyCallsOfHistory(Incident incident, string name)
        {
            if (!RepeatedOperation.IsCallOfHistory(name))
                repeated[incident] = name;
            else if (repeated.Remove(incident, out var outer))
                open.Remove(outer);
        }

        string Caller(string name, int lane) =>
            RepeatedOperation.IsNumber(name) && lane >= 0 ? $"{hosts[lane]}:" : name;

        Timeline.Operation Ended(
            string name, (int Lane, long Ticks, string Text) call, long to, string text, string outcome) =>
            new(call.Lane, Timeline.Micros(call.Ticks), to, $"{Caller(name, call.Lane)} {text}", outcome,
                IsWrong: contradiction.Any(wrong => wrong.Name == name));
    }
}
