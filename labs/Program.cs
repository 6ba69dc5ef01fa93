using Labs;
using RaftKv.Terminals;

Utf8Console.Use();
var exitCode = LabCommand.Run(args, host => new MyRaft(host), host => new MyService(host), Console.Out);

// This also ends a thread that is caught in an endless loop.
Environment.Exit(exitCode);
