namespace RaftKv.Sim.Runtime;

/// <summary>
/// The installed runtime has methods or native functions that this version of the simulator does not know.
/// </summary>
/// <param name="version">The version of the runtime.</param>
/// <param name="problems">The methods and functions that differ, with the difference.</param>
internal sealed class RuntimeChangedException(string version, IReadOnlyList<string> problems) : Exception(
    $"This simulator cannot run programs on .NET {version}, which differs from the versions it knows:\n  "
    + string.Join("\n  ", problems));
