using System.Collections;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Hooks of the environment variables. A process has those of its host, and none of the user's shell: they would not be
/// there when somebody else replays the seed.
/// </summary>
internal static class VariableCalls
{
    private static Dictionary<string, string> Current =>
        ProgramProcess.Current.Variables ??= Initial(ProgramProcess.Current.Host);

    public static object? GetVariable(object name)
    {
        using (HookTable.Leave())
            return Current.GetValueOrDefault((string)name);
    }

    public static void SetVariable(object name, object? value)
    {
        using var outside = HookTable.Leave();
        if (value is null)
            Current.Remove((string)name);
        else
            Current[(string)name] = (string)value;
    }

    public static object GetVariables()
    {
        using (HookTable.Leave())
            return new Hashtable(Current);
    }

    private static Dictionary<string, string> Initial(ProgramHost host)
    {
        var variables = new Dictionary<string, string>
        {
            ["HOME"] = "/home",
            ["PATH"] = "/usr/local/bin:/usr/bin:/bin",
            ["HOSTNAME"] = host.Node.Name,
            [ProgramAssertions.Variable] = ProgramAssertions.FileName,
        };
        foreach (var (name, value) in WorkerProcess.Settings)
            variables[name] = value;
        foreach (var (name, value) in host.Environment)
            variables[name] = value;
        return variables;
    }
}
