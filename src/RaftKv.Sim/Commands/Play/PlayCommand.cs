using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using RaftKv.Sim.Play;
using RaftKv.Sim.Seeds;

namespace RaftKv.Sim.Commands;

/// <summary><c>play</c>: shows a cluster in the browser, and lets the user act on it.</summary>
internal static class PlayCommand
{
    public static Command Create()
    {
        var run = ScheduleArgument.Create(ClusterScenario.Instance);
        run.Arity = ArgumentArity.ZeroOrOne;
        run.Description = "The seed or schedule to open. Default: three servers, and no faults but yours.";
        string[] names = [.. Lesson.Names];
        var lesson = TextOption.Of("--lesson", "NAME", $"Begin with a lesson: {string.Join(", ", names)}.");
        lesson.AcceptOnlyFromAmong(names);
        var port = NumberOption.Count(
            "--port", "The port on 127.0.0.1. Default: a free one.", 1024, IPEndPoint.MaxPort);
        var noBrowser = new Option<bool>("--no-browser") { Description = "Only print the address of the page." };
        var command = new Command("play", "Watch a cluster in the browser, break it, and learn Raft.")
        {
            run, lesson, port, noBrowser,
        };
        command.SetAction(parsed => Play(
            parsed.GetValue(run) ?? Playground.Empty, parsed.GetValue(lesson), parsed.GetValue(port),
            !parsed.GetValue(noBrowser), parsed.InvocationConfiguration));
        return command;
    }

    private static int Play(Schedule schedule, string? lesson, int port, bool opensBrowser, InvocationConfiguration io)
    {
        if (schedule.Scenario is not ClusterScenario)
        {
            io.Error.WriteLine("This is no run of a whole cluster, and play shows only those. Use timeline.");
            return ExitCode.WrongUsage;
        }

        try
        {
            var api = new PlayApi(schedule);
            api.RequireShowable();
            using var server = PlayServer.Listen(api, port);
            using var interruption = new Interruption(server.Dispose);
            var address = lesson is null ? server.Address : $"{server.Address}#{lesson}";
            io.Output.WriteLine($"Open {address}");
            io.Output.WriteLine("Ctrl+C ends the server.");
            if (opensBrowser && io.Output == Console.Out && !Console.IsOutputRedirected)
                OpenBrowser(address);
            server.ServeAsync().GetAwaiter().GetResult();
            return ExitCode.Good;
        }
        catch (InvalidDataException refusal)
        {
            io.Error.WriteLine($"The page cannot show this run. {refusal.Message} Use replay or debug.");
            return ExitCode.WrongUsage;
        }
        catch (HttpListenerException refusal)
        {
            io.Error.WriteLine($"Cannot listen on 127.0.0.1:{port}: {refusal.Message}. Choose another --port.");
            return ExitCode.WrongUsage;
        }
    }

    private static void OpenBrowser(string address)
    {
        try
        {
            using var browser = Process.Start(new ProcessStartInfo(address) { UseShellExecute = true });
        }
        catch (Win32Exception)
        {
            // This machine has no browser. The user has the address.
        }
    }
}
