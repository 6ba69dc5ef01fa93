using System.Diagnostics;
using System.Runtime.Loader;

namespace RaftKv.Sim.Programs;

/// <summary>Picks the frames of a stack that the user has written.</summary>
internal static class UserFrames
{
    private const int MostFrames = 6;

    /// <summary>Whether a frame is in a program or in one of its packages.</summary>
    public static bool IsOfProgram(StackFrame frame) => frame.GetMethod()?.DeclaringType is { } type
        && AssemblyLoadContext.GetLoadContext(type.Assembly) is ProgramAssemblies;

    /// <summary>Returns the innermost frames, each after a line break; empty if the user has written none.</summary>
    public static string Describe(StackFrame[] stack, ProgramCode code)
    {
        var frames = stack.Where(frame => IsOfUser(frame, code)).Take(MostFrames);
        return string.Concat(frames.Select(frame => $"\n{new StackTrace(frame)}".TrimEnd()));
    }

    /// <summary>A build puts the symbols of the user's projects beside the program, but not of its packages.</summary>
    public static bool IsOfUser(StackFrame frame, ProgramCode code)
    {
        if (!IsOfProgram(frame) || frame.GetMethod() is not { } method || IsAddedByRewriter(method.Name))
            return false;
        var assembly = method.Module.Assembly;
        return assembly == code.Main || File.Exists(Path.Combine(code.RealFolder, $"{assembly.GetName().Name}.pdb"));
    }

    /// <summary>Such as <c>get$Field</c>, but neither <c>$cctor</c> nor the compiler's names in brackets.</summary>
    private static bool IsAddedByRewriter(string method) => char.IsLetter(method[0]) && method.Contains('$');
}
