namespace RaftKv.Programs;

/// <summary>
/// Programs in ordinary C#, which know nothing of the simulator: <c>Programs.dll NAME NODE NODES</c>. The tests in
/// <c>tests/System/Programs</c> run them.
/// </summary>
internal static class Program
{
    public static async Task<int> Main(string[] args)
    {
        var (node, nodes) = (int.Parse(args[1]), int.Parse(args[2]));
        switch (args[0])
        {
            case "counter" when node == 0:
                return await CounterClient.RunAsync(nodes);
            case "counter":
                await CounterServer.RunAsync(isCareful: true);
                return 0;
            case "careless-counter" when node == 0:
                return await CounterClient.RunAsync(nodes);
            case "careless-counter":
                await CounterServer.RunAsync(isCareful: false);
                return 0;
            case "orders" when node == 0:
                return await OrderService.OrderAsync(nodes);
            case "orders":
                await OrderService.ServeAsync();
                return 0;
            case "statics":
                return Statics.Check(node);
            case "reflects":
                return Reflected.Check(node);
            case "probes":
                return await Machine.ProbeAsync(node);
            case "prints":
                return await Machine.PrintAsync();
            case "dates":
                return await Machine.PrintDatesAsync();
            case "localhost":
                return await Machine.ListenLocallyAsync(node);
            case "ends-twice":
                return Machine.EndTwice();
            case "sends-remembered":
                return await Machine.SendRememberedAsync();
            case "times-remembered":
                return Machine.SetRememberedTimer();
            case "identifiers":
                return Machine.PrintIdentifiers();
            case "calls-natively":
                return Escapes.CallNatively(args[3], int.Parse(args[4]));
            case "leaves":
                return Leftovers.Leave(args[3]);
            case "leaves-a-call":
                return Escapes.LeaveCall();
            case "leaves-a-file":
                return Escapes.LeaveTemporaryFile(args[3]);
            case "uses":
                return Escapes.Use(args[3]);
            case "tickets":
                return TicketShop.Run();
            case "wall-clock":
                return await Clocks.RunAsync(usesWallClock: true);
            case "stopwatch":
                return await Clocks.RunAsync(usesWallClock: false);
            case "spins":
                while (args.Length > 0)
                {
                }

                return 1;
            case "yields":
                for (var delay = Task.Delay(10); !delay.IsCompleted;)
                    await Task.Yield();
                return 0;
            case "reads-past-the-end":
                await CarelessReader.RunAsync();
                return 0;
            case "forgets-a-timer":
                return await Clocks.ForgetTimerAsync();
            case "sleeps":
                return Clocks.SleepAfterSignal();
            case "timer-queue":
                Clocks.PrintTimerQueue();
                return 0;
            case "keys":
                return KeyRing.PrintFolders();
            case "remembers":
                Console.WriteLine($"ran before: {Machine.HasRunBefore()}");
                return 0;
            case "settings":
                return Settings.PrintAndChange();
            case "exit-code":
                return await Lifetime.PrintExitCodeAsync();
            case "stops":
                return await Lifetime.RunAsync(args[3]);
            case "worker":
                return await Workers.RunAsync(args[3]);
            case "guarded":
                return await GuardedMain.RunAsync(args[3], int.Parse(args[4]));
            case "complains":
                return await Workers.ComplainAsync(int.Parse(args[3]));
            case "history":
                return Histories.Write(args[3]);
            case "hashes":
                return Workers.Hash();
            case "callbacks":
                return await Callbacks.RunAsync();
            case "late":
                await Task.Delay(TimeSpan.FromSeconds(int.Parse(args[3])));
                return 0;
            case "starts-a-process":
                System.Diagnostics.Process.Start("true").WaitForExit();
                return 0;
            default:
                Console.Error.WriteLine($"There is no program {args[0]}.");
                return 2;
        }
    }
}
