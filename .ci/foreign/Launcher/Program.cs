// Runs "dotnet ASSEMBLY ARGUMENTS..." in this process, so that a test can kill the program by the id that it knows.
// The launcher must lie beside the assembly, with a copy of the tests' deps.json as its own.
using System.Reflection;

Assembly.SetEntryAssembly(Assembly.LoadFrom(args[0]));
return AppDomain.CurrentDomain.ExecuteAssembly(args[0], args[1..]);
