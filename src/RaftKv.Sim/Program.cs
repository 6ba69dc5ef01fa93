using RaftKv.Sim.Commands;
using RaftKv.Terminals;

SweepRuntime.Apply(args);
Utf8Console.Use();
return SimCommandLine.Run(args, Console.Out, Console.Error);
