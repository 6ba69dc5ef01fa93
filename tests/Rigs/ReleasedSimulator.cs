using System.Reflection;

namespace RaftKv.Rigs;

/// <summary>The schedules and the test binary of release 779ffae.</summary>
internal static class ReleasedSimulator
{
    public static string PathOf(string file) =>
        Path.Combine(Repository.Root, "tests/Fixtures/Releases/Simulator/779ffae", file);

    /// <summary>Calls a method of OldTests.dll. It asks for RaftKv and RaftKv.Sim, and gets those of today.</summary>
    public static object? CallOldTest(string method, params object[] arguments) =>
        Assembly.LoadFrom(PathOf("OldTests.dll")).GetType("OldTests")!.GetMethod(method)!
            .Invoke(null, BindingFlags.DoNotWrapExceptions, null, arguments, null);
}
