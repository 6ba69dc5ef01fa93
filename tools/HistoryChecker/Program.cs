using RaftKv.HistoryChecker.Commands;
using RaftKv.Terminals;

Utf8Console.Use();
return CommandLine.Run(args, Console.Out, Console.Error);
