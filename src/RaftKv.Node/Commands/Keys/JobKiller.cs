using System.ComponentModel;
using System.Diagnostics;

namespace RaftKv.Node.Commands;

/// <summary>Kills the job of <c>client lock</c>, before the next owner of the lock begins.</summary>
/// <remarks>On Linux, the runtime needs seconds to kill a tree of a hundred processes.</remarks>
internal static class JobKiller
{
    private const int KillSignal = 9;
    private const int StopSignal = 19;

    /// <summary>A process of another user cannot be stopped, and may start children for ever.</summary>
    private const int MostSearches = 10;

    /// <summary>Kills some processes with their descendants.</summary>
    public static void Kill(IEnumerable<JobProcess> ancestors)
    {
        var running = ancestors.Where(process => process.IsRunning).ToList();
        if (OperatingSystem.IsLinux())
            StopWithDescendants(running).ForEach(process => process.Signal(KillSignal));
        else
            running.ForEach(KillThroughRuntime);
    }

    /// <summary>A stopped process starts no child, and remains the parent by which its children are found.</summary>
    private static List<JobProcess> StopWithDescendants(List<JobProcess> ancestors)
    {
        var stopped = new List<JobProcess>();
        var found = ancestors;
        for (var searches = 0; found.Count > 0 && searches < MostSearches; searches++)
        {
            found.ForEach(process => process.Signal(StopSignal));
            stopped.AddRange(found);
            found = [.. JobProcess.DescendantsOf(stopped).Except(stopped)];
        }

        return [.. stopped, .. found];
    }

    private static void KillThroughRuntime(JobProcess ancestor)
    {
        try
        {
            using var process = Process.GetProcessById(ancestor.Id);
            process.Kill(entireProcessTree: true);
        }
        catch (Exception failure) when (failure is ArgumentException or Win32Exception or AggregateException)
        {
            // It has ended, or belongs to another user.
        }
    }
}
