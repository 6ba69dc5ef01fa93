using System.Runtime.InteropServices;

namespace RaftKv.Node.Startup;

/// <summary>A C function without an effect. It can run where managed code cannot, as in a signal handler.</summary>
internal static class HarmlessFunction
{
    /// <summary>Its address. Only Unix has it.</summary>
    public static nint Address => NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "getpid");
}
