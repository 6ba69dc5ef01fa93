using Microsoft.Win32.SafeHandles;

namespace RaftKv.Sim.Programs;

/// <summary>Hooks of the places where a thread may have to let others run, although it does not wait.</summary>
internal static class SwitchHooks
{
    /// <summary>The number of the place inside all file calls.</summary>
    private const int FilePlace = -1;

    /// <summary>Called before each lock and atomic operation of a program.</summary>
    public static void ThreadGivesWay()
    {
        CountPoll();
        var process = ProgramProcess.Current;
        process.Threads.Current.Cpu.NoteProgramCode();
        process.Preemption?.AtLock();
    }

    /// <summary>
    /// Called before the release of a lock. This is no poll, because a poll throws if its process has ended. A lock on
    /// an object of the framework would then stay taken in all later seeds.
    /// </summary>
    public static void ThreadReleases() => ProgramProcess.Current.Preemption?.AtLock();

    /// <summary>Each call of a concurrent collection is atomic, but two in a row are not.</summary>
    public static void ThreadUsesCollection() => ThreadGivesWay();

    /// <summary>Called at the <see cref="Runtime.ThreadPlaces"/>.</summary>
    public static void ThreadPasses(int place)
    {
        var process = ProgramProcess.Current;
        process.Threads.Current.Cpu.NoteProgramCode();
        process.Preemption?.AtPlace(place);
    }

    /// <summary>The same for a call into <c>System.Threading</c>, which a loop may repeat until others act.</summary>
    public static void ThreadPolls(int place)
    {
        CountPoll();
        ThreadPasses(place);
    }

    /// <summary>Called before a read or write: a method such as <c>File.AppendAllText</c> is not atomic.</summary>
    public static void ThreadUsesFile(object file, ReadOnlySpan<byte> buffer, long offset)
    {
        // The framework reads some real files only in the first seed.
        if (((SafeFileHandle)file).DangerousGetHandle() >= ProgramProcess.FirstDescriptor)
            ThreadPasses(FilePlace);
    }

    private static void CountPoll()
    {
        // Redis runs one command or script at a time.
        if (ProgramProcess.Current is { Host.IsRedis: false } process)
            process.Threads.Current.Burst.AddPoll();
    }
}
