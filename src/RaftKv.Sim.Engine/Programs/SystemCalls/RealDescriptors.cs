using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>
/// Keeps the descriptors of a program's real files below <see cref="ProgramProcess.FirstDescriptor"/>, where no
/// simulated file has the same number. The runtime holds descriptors for each loaded assembly, so a large program would
/// leave none of these numbers free.
/// </summary>
internal static class RealDescriptors
{
    private const int Reserved = 128;

    /// <summary>Descriptors that are open only to keep their numbers.</summary>
    private static readonly SortedSet<nint> _spares = [];

    /// <summary>Call this before any program is loaded.</summary>
    public static void Reserve()
    {
        const int StandardInput = 0, DuplicateFrom = 0;
        for (var number = ProgramProcess.FirstDescriptor - Reserved; number < ProgramProcess.FirstDescriptor; number++)
        {
            if (Control(StandardInput, DuplicateFrom, number) == number)
                _spares.Add(number);
        }
    }

    /// <summary>Gives a newly opened file a low number, unless it has one. An error passes through.</summary>
    public static nint Lower(nint descriptor)
    {
        if (descriptor < ProgramProcess.FirstDescriptor)
            return descriptor;
        try
        {
            if (_spares.Count == 0)
                throw Unsupported.Fail("so many open files of the program's folder", "Close them after reading.");
            var spare = _spares.Min;
            _spares.Remove(spare);
            return Duplicate((int)descriptor, (int)spare);
        }
        finally
        {
            _ = RealFiles.Close(descriptor);
        }
    }

    /// <summary>Closes a file, or keeps it as a spare if one is missing.</summary>
    public static int Close(nint descriptor)
    {
        if (_spares.Count == Reserved)
            return RealFiles.Close(descriptor);
        _spares.Add(descriptor);
        return 0;
    }

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(int descriptor, int command, nint argument);

    [DllImport("libc", EntryPoint = "dup2")]
    private static extern int Duplicate(int descriptor, int number);
}
