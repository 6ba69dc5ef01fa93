namespace RaftKv.Sim.World;

/// <summary>
/// The inner exception of each error that a simulated disk reports on purpose. The outer one is a plain
/// <see cref="IOException"/>, as from a real disk.
/// </summary>
internal sealed class InjectedFaultException() : Exception("The simulator has injected this fault.")
{
    /// <summary>Creates the exception that a disk throws.</summary>
    public static IOException DiskError(string what) => new($"{what} (injected).", new InjectedFaultException());

    /// <summary>Whether a failure is an injected error, or wraps one.</summary>
    public static bool HasCaused(Exception failure) => failure.GetBaseException() is InjectedFaultException;
}
