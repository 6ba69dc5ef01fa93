using RaftKv.Hosting.Disk;
using RaftKv.Node.Commands;
using RaftKv.Node.Startup;
using RaftKv.Terminals;

Utf8Console.Use();
if (EtcdCommand.IsNameOfProcess())
    args = [EtcdCommand.Name, .. args];
if (args is [JobGuard.Argument])
    return JobGuard.Run();
CollectorSettings.FitHeapToContainer();
var isNode = args is ["serve" or "etcd", ..];
if (isNode)
    CollectorSettings.FitBudgetToHeap();
if (isNode)
    HeapExhaustion.ExitOnIt();
else
    HeapExhaustion.ReportIt();
if (args is ["bench", ..])
    CollectorSettings.Reset(args);

// A completed receive or send only posts to its loop, so it can run on the thread that polls the sockets. Using the
// thread pool instead doubled the CPU time of a round trip. .NET reads this variable before it opens the first socket.
// It applies to the whole process, so the program sets it and not the library.
Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");

// Otherwise Kestrel resets a connection that the client closes in order while a stream, such as a watch, is open.
AppContext.SetSwitch("Microsoft.AspNetCore.Server.Kestrel.FinOnError", true);

PrivateFiles.ForWholeProcess();
// A node starts the export itself, once it has a log for the warnings.
using var traces = isNode ? null : TraceExport.Start(Console.Error.WriteLine);
return await NodeCommandLine.RunAsync(args, Console.Out, Console.Error);
