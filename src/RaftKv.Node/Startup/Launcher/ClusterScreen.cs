using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Maintenance;
using RaftKv.Terminals;
using Spectre.Console;

namespace RaftKv.Node.Startup;

/// <summary>
/// The live table of <c>raftkv cluster</c>, with keys that kill, pause and restart a node. As a writer, it takes the
/// launcher's messages and prints them above the table.
/// </summary>
internal sealed partial class ClusterScreen(TextWriter terminal) : TextWriter
{
    private const int LogLines = 6;
    private const string Keys = "↑ ↓ or 1-9 select   l leader   k kill   p pause or resume   r restart   q quit";
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(150);

    private readonly ConcurrentQueue<string> _messages = new();
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Dictionary<int, ServerStatus?> _status = [];
    private readonly Dictionary<int, Task<ServerAnswer>> _questions = [];
    private int _selected;

    public override Encoding Encoding => terminal.Encoding;

    /// <summary>A job in the background must not draw, and the system would stop it if it read a key.</summary>
    private static bool IsInForeground => OperatingSystem.IsWindows() || ForegroundGroup(0) == OwnGroup();

    public static bool IsPossible(TextWriter output) =>
        Screen.IsInteractive(output) && !Console.IsInputRedirected && IsInForeground;

    public override void WriteLine(string? value) => _messages.Enqueue(value ?? "");

    /// <summary>Takes a line of a node's log. Only the latest lines are shown, below the table.</summary>
    public void AddLog(string line)
    {
        _log.Enqueue(Commands.EscapedText.ForLog(line));
        if (_log.Count > LogLines)
            _log.TryDequeue(out _);
    }

    /// <summary>Prints the remaining messages, and the end of the log if it has to explain a failure.</summary>
    public void Finish(bool showsLog)
    {
        foreach (var line in showsLog ? _log.ToArray() : [])
            terminal.WriteLine(line);
        PrintMessages();
    }

    /// <summary>Shows the table until the user quits or the launcher stops.</summary>
    public async Task RunAsync(LocalCluster cluster, ClerkOptions options, CancellationToken stopping)
    {
        await using var clerk = RaftKvClient.Connect(options.ForOneCall(TimeSpan.FromSeconds(1)));
        var goesOn = true;
        while (goesOn && !stopping.IsCancellationRequested)
        {
            // The library would break long messages into lines, and some of them are commands to copy.
            PrintMessages();
            if (!IsInForeground)
            {
                await Task.Delay(_interval, CancellationToken.None);
                continue;
            }

            await AnsiConsole.Live(Text.Empty).AutoClear(true).StartAsync(async display =>
            {
                while (goesOn && _messages.IsEmpty && IsInForeground && !stopping.IsCancellationRequested)
                {
                    var nodes = cluster.Nodes;
                    AskForStatus(clerk, nodes);
                    display.UpdateTarget(Draw(nodes));
                    await Task.Delay(_interval, CancellationToken.None);
                    while (goesOn && IsInForeground && Console.KeyAvailable)
                        goesOn = await ObeyAsync(Console.ReadKey(intercept: true), cluster, stopping);
                }
            });
        }
    }

    private void PrintMessages()
    {
        while (_messages.TryDequeue(out var message))
            terminal.WriteLine(message);
    }

    /// <summary>Collects the answers that have come, and asks again. A silent node holds up nothing.</summary>
    private void AskForStatus(Clerk clerk, IReadOnlyList<LaunchedNode> nodes)
    {
        foreach (var node in nodes)
        {
            var question = _questions.GetValueOrDefault(node.Id);
            if (question is { IsCompleted: false })
                continue;
            _status[node.Id] = question is { IsCompletedSuccessfully: true } ? question.Result.Status : null;
            _questions[node.Id] = ServerAnswer.AskAsync(clerk, node.Address);
        }
    }

    /// <returns>False if the user quits.</returns>
    private async Task<bool> ObeyAsync(ConsoleKeyInfo key, LocalCluster cluster, CancellationToken stopping)
    {
        var nodes = cluster.Nodes;
        var node = nodes[_selected];
        var wanted = key switch
        {
            { Key: ConsoleKey.UpArrow } => _selected - 1,
            { Key: ConsoleKey.DownArrow } => _selected + 1,
            { KeyChar: >= '1' and <= '9' } => nodes.FindIndex(each => each.Id == key.KeyChar - '0'),
            { KeyChar: 'l' } => nodes.FindIndex(each => StatusOf(each)?.Role == Role.Leader),
            _ => _selected,
        };
        if (wanted >= 0 && wanted < nodes.Count)
            _selected = wanted;
        if (key.KeyChar == 'p' && !OperatingSystem.IsWindows())
            node.Process.SetPaused(!node.Process.IsPaused);
        if (key.KeyChar is 'k' or 'r')
        {
            cluster.OutliveNodes();
            await cluster.KillAsync(node.Id, restarts: key.KeyChar == 'r', stopping);
        }

        return key.KeyChar != 'q';
    }

    private ServerStatus? StatusOf(LaunchedNode node) =>
        node.Process.IsPaused ? null : _status.GetValueOrDefault(node.Id);

    private Rows Draw(IReadOnlyList<LaunchedNode> nodes)
    {
        var table = new Table().AddColumns("NODE", "ADDRESS", "STATE", "TERM", "COMMIT", "APPLIED");
        foreach (var (row, node) in nodes.Index())
        {
            var status = StatusOf(node);
            table.AddRow(
                row == _selected ? $"[invert]> {node.Id}[/]" : $"  {node.Id}", Markup.Escape(node.Address),
                StateOf(node, status), $"{status?.Term.Value}", $"{status?.Commit.Value}", $"{status?.Applied.Value}");
        }

        var width = AnsiConsole.Profile.Width - 1;
        var log = _log.Select(line => new Text(line[..Math.Min(line.Length, width)], new Style(Color.Grey)));
        return new Rows([table, new Text(Keys), .. log]);
    }

    private static string StateOf(LaunchedNode node, ServerStatus? status) => status switch
    {
        _ when node.Process.IsPaused => "[yellow]paused[/]",
        null => node.Process.HasEnded ? "[red]down[/]" : "[yellow]no answer[/]",
        { IsStarting: true } => "[yellow]starting[/]",
        { Role: Role.Leader } => "[bold green]leader[/]",
        { Role: Role.Follower } => "follower",
        _ => "[yellow]candidate[/]",
    };

    [LibraryImport("libc", EntryPoint = "tcgetpgrp")]
    private static partial int ForegroundGroup(int descriptor);

    [LibraryImport("libc", EntryPoint = "getpgrp")]
    private static partial int OwnGroup();
}
