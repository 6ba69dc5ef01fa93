using System.Globalization;
using RaftKv.Sim.World;

namespace RaftKv.Sim.Debugging;

/// <summary>Stops a run and shows the state of its world on request.</summary>
internal sealed class Debugger(SimWorld world, TimeSpan from, TextReader input, TextWriter output, long firstEvent = 0)
{
    private const string Help = """
        (Enter)        continue to the next trace line
        until TEXT     continue until a trace line contains TEXT
        at SECONDS     continue until this time
        nodes          show all hosts, with the last state of each server
        logs           show the last entries in the log of each server
        messages       show the messages on their way, with their times of arrival
        links          show the links that are down or held
        disks          show the files of each server
        branch N       use other random choices from here on; each number N gives another future
        run            continue to the end
        quit           the same; after --event, end the run here
        """;

    private Func<bool> _stops = () => world.Now >= from && world.Scheduler.EventCount >= firstEvent;
    private int _shown;

    /// <summary>Whether "quit" and the end of the input end the run, because its next event may never end.</summary>
    public bool MayBeStuck { get; init; }

    /// <summary>Whether the user has ended the run in that way. Its result then says nothing.</summary>
    public bool HasQuit { get; private set; }

    /// <summary>Connects the debugger to its world.</summary>
    public void Attach() => world.Scheduler.Watch = () =>
    {
        if (!_stops())
            return;
        ShowNewLines();
        while (!Obey())
        {
        }
    };

    /// <returns>Whether the run goes on.</returns>
    private bool Obey()
    {
        output.Write(string.Create(CultureInfo.InvariantCulture, $"{world.Now.TotalSeconds:F7} s> "));
        var words = (input.ReadLine() ?? "quit").Split(' ', 2, StringSplitOptions.TrimEntries);
        switch (words)
        {
            case [""]:
                _stops = () => world.Trace.Lines.Count > _shown;
                return true;
            case ["until", var text]:
                _stops = () => world.Trace.Lines.Skip(_shown).Any(
                    line => line.ToString().Contains(text, StringComparison.Ordinal));
                return true;
            case ["at", var text]
                when double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var seconds):
                _stops = () => world.Now.TotalSeconds >= seconds;
                return true;
            case ["branch", var text] when ulong.TryParse(text, out var future) && future > 0:
                world.Decisions.DrawAnew(future);
                output.WriteLine($"From here on, the run uses the random choices of future {future}.");
                return false;
            case ["quit"] when MayBeStuck:
                throw Quit();
            case ["run" or "quit"]:
                _stops = () => false;
                return true;
            case ["messages" or "links" or "disks"] when world.Nodes.Count == 0:
                output.WriteLine("This run has no simulated hosts. Only its trace shows messages and faults.");
                return false;
            case ["nodes"]:
                ShowNodes();
                return false;
            case ["logs"]:
                ShowLogs();
                return false;
            case ["messages"]:
                ShowMessages();
                return false;
            case ["links"]:
                ShowLinks();
                return false;
            case ["disks"]:
                ShowDisks();
                return false;
            case ["help"]:
                output.WriteLine(Help);
                return false;
            default:
                output.WriteLine($"'{string.Join(' ', words)}' is no command. 'help' lists them.");
                return false;
        }
    }

    /// <summary>A failed world runs no further event, even if its scenario catches the exception.</summary>
    private OperationCanceledException Quit()
    {
        HasQuit = true;
        var end = new OperationCanceledException("The user has ended the run.");
        world.Scheduler.Fail(null, end);
        return end;
    }

    private void ShowNewLines()
    {
        foreach (var line in world.Trace.Lines.Skip(Math.Max(_shown, world.Trace.Lines.Count - 20)))
            output.WriteLine(line);
        _shown = world.Trace.Lines.Count;
    }

    private void ShowNodes()
    {
        foreach (var name in Names())
        {
            var states = StatesOf(name).Select(each => $"{each.Group}{each.State}");
            var how = world.Nodes.FirstOrDefault(node => node.Name == name) switch
            {
                null => "",
                { IsPaused: true } => "paused",
                { IsRunning: true } => "runs",
                _ => "down",
            };
            output.WriteLine($"{name,-6} {how,-7} {string.Join("; ", states)}".TrimEnd());
        }
    }

    private void ShowLogs()
    {
        foreach (var name in Names())
        {
            foreach (var (group, state) in StatesOf(name))
            {
                foreach (var (index, term, text) in state.Log)
                {
                    var mark = index <= state.Commit ? "committed" : "";
                    output.WriteLine($"{name,-6} {group}{index,4}  term {term,-3} {mark,-9}  {text}");
                }
            }
        }
    }

    /// <summary>The names of the hosts, and of servers that run without a host, as in a search.</summary>
    private IEnumerable<string> Names() => world.Nodes.Select(node => node.Name)
        .Union((world.Trace.States ?? []).Select(change => change.Node).Order(StringComparer.Ordinal));

    /// <summary>The last state of each group of a host. The trace has no line for most changes of a log.</summary>
    private IEnumerable<(string Group, NodeState State)> StatesOf(string name) =>
        (world.Trace.States ?? []).Where(change => change.Node == name)
            .GroupBy(change => change.Part).OrderBy(part => part.Key)
            .Select(part => (part.Key == 0 ? "" : $"group {part.Key}: ", part.Last().State));

    private void ShowMessages()
    {
        foreach (var (timeTicks, packet) in world.Scheduler.PendingPackets.OrderBy(pending => pending.TimeTicks))
            output.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{timeTicks / 1e7:F7} s  {packet.Route}  {world.Network.Describe(packet.Bytes)}"));
        foreach (var (timeTicks, datagram) in world.Scheduler.PendingDatagrams.OrderBy(pending => pending.TimeTicks))
            output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"{timeTicks / 1e7:F7} s  {datagram}"));
    }

    private void ShowLinks()
    {
        foreach (var link in world.Network.Links.Where(link => !link.IsUp || link.IsHeld))
            output.WriteLine(
                $"{world.Nodes[link.From].Name} -> {world.Nodes[link.To].Name}  {(link.IsUp ? "held" : "down")}");
    }

    private void ShowDisks()
    {
        foreach (var node in world.Nodes.Where(node => node.Storage is SimStorage))
        {
            foreach (var (name, file) in ((SimStorage)node.Storage).Volume.Files)
                output.WriteLine($"{node.Name,-6} {file.Length,9} bytes  {name}");
        }
    }
}
