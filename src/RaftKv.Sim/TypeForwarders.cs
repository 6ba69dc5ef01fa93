using System.Runtime.CompilerServices;
using RaftKv.Sim;
using RaftKv.Sim.World;

#pragma warning disable RS0041 // The compiler generates members of records without nullable annotations.

// Programs that were compiled against an earlier release look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(DeliveryMode))]
[assembly: TypeForwardedTo(typeof(EscapeDetector))]
[assembly: TypeForwardedTo(typeof(FaultKinds))]
[assembly: TypeForwardedTo(typeof(IDecisions))]
[assembly: TypeForwardedTo(typeof(LinkConditions))]
[assembly: TypeForwardedTo(typeof(NetworkOptions))]
[assembly: TypeForwardedTo(typeof(ProgramTest))]
[assembly: TypeForwardedTo(typeof(ProgramTestException))]
[assembly: TypeForwardedTo(typeof(Ratio))]
[assembly: TypeForwardedTo(typeof(SimNode))]
[assembly: TypeForwardedTo(typeof(SimTime))]
[assembly: TypeForwardedTo(typeof(SimWorld))]
[assembly: TypeForwardedTo(typeof(WorldFailure))]
[assembly: TypeForwardedTo(typeof(WorldOptions))]
