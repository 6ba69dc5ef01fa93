using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>Gives each process its own handlers of signals. The runtime has one list for all of them.</summary>
internal static class SignalHooks
{
    public static object RegisterSignal(PosixSignal signal, object handler)
    {
        using var outside = HookTable.Leave();
        // The runtime takes such an object for one that is already disposed.
        var registration = RuntimeHelpers.GetUninitializedObject(typeof(PosixSignalRegistration));
        ProgramProcess.Current.Signals.Add(registration, signal, (Action<PosixSignalContext>)handler);
        return registration;
    }

    public static void UnregisterSignal(object registration)
    {
        using var outside = HookTable.Leave();
        ProgramProcess.Current.Signals.Remove(registration);
    }
}
