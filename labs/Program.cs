using Labs;
using RaftKv.Terminals;

Utf8Console.Use();
return LabCommand.Run(args, host => new MyRaft(host), host => new MyService(host), Console.Out);
