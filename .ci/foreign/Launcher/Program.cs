// Runs "dotnet ASSEMBLY ARGUMENTS..." in this process, so that a test can kill the program by the id that it knows.
// The launcher must lie beside the assembly, with a copy of the tests' deps.json as its own.
using System.Reflection;
using System.Runtime.Loader;

var program = Path.GetFullPath(args[0]);
Assembly.SetEntryAssembly(AssemblyLoadContext.Default.LoadFromAssemblyPath(program));
return AppDomain.CurrentDomain.ExecuteAssembly(program, args[1..]);
