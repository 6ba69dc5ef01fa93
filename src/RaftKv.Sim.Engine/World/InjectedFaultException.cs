namespace RaftKv.Sim.World;

/// <summary>
/// The inner exception of each error that a simulated disk reports on purpose. The outer one is a plain
/// <see cref="IOException"/>, as from a real disk.
/// </summary>
internal sealed class InjectedFaultException() : Exception("The simulator has injected this fault.")
{
    /// <summary>ENOSPC, which .NET reports as the HResult on Unix.</summary>
    private const int NoSpace = 28;

    /// <summary>The file that the failed operation names; null if it names none.</summary>
    public string? File { get; private init; }

    /// <summary>Whether this is a <see cref="RefusedDeletion"/>, after which the disk still works.</summary>
    public bool IsRefusedDeletion { get; private init; }

    public bool IsDiskFull { get; private init; }

    /// <summary>Creates the exception that a disk throws.</summary>
    public static IOException DiskError(string what, string? file = null, bool isDiskFull = false)
    {
        var cause = new InjectedFaultException { File = file, IsDiskFull = isDiskFull };
        var error = new IOException($"{what} (injected).", cause);
        // A real error has no cause, so callers may look for the code in either.
        if (isDiskFull)
            error.HResult = cause.HResult = NoSpace;
        return error;
    }

    /// <summary>Creates Windows' sharing violation for the deletion of a file that another program holds.</summary>
    public static IOException RefusedDeletion(string file) => new(
        $"Cannot delete {file}: another program holds it open (injected).",
        new InjectedFaultException { File = file, IsRefusedDeletion = true })
    {
        HResult = unchecked((int)0x80070020),
    };

    /// <summary>Whether a failure is an injected error, or wraps one.</summary>
    public static bool HasCaused(Exception failure) => failure.GetBaseException() is InjectedFaultException;
}
