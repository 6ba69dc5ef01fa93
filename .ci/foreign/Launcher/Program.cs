// Runs "dotnet ASSEMBLY ARGUMENTS..." in this process, so that a test can kill the program by the id that it knows.
// The launcher must lie beside the assembly, because it uses the libraries in its own folder.
using System.Reflection;

Assembly.SetEntryAssembly(Assembly.LoadFrom(args[0]));
return AppDomain.CurrentDomain.ExecuteAssembly(args[0], args[1..]);
