using RaftKv.Sim.Commands;
using RaftKv.Terminals;

Utf8Console.Use();
return SimCommandLine.Run(args, Console.Out, Console.Error);
