using System.Runtime.CompilerServices;
using RaftKv.Diagnostics;
using RaftKv.KeyValue;
using RaftKv.Platform;

#pragma warning disable RS0041 // The compiler generates members of records without nullable annotations.

// Programs that were compiled against an earlier release look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(ConnectResult))]
[assembly: TypeForwardedTo(typeof(IConnection))]
[assembly: TypeForwardedTo(typeof(IConnectionHandler))]
[assembly: TypeForwardedTo(typeof(IDisk))]
[assembly: TypeForwardedTo(typeof(IDiskFile))]
[assembly: TypeForwardedTo(typeof(IEntropy))]
[assembly: TypeForwardedTo(typeof(INetwork))]
[assembly: TypeForwardedTo(typeof(InvariantViolationException))]
[assembly: TypeForwardedTo(typeof(IScratchFile))]
[assembly: TypeForwardedTo(typeof(NodeLoop))]
[assembly: TypeForwardedTo(typeof(NodePlatform))]
