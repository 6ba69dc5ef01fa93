using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftKv.Node.Commands;

/// <summary>A process of the job of <c>client lock</c>. It need not be a child of this process.</summary>
/// <param name="Id">The process id.</param>
/// <param name="Started">Tells the process from a later one with the same id, on Linux.</param>
internal sealed record JobProcess(int Id, string Started)
{
    // The fields of /proc/ID/stat, counted from the one after the name. See proc_pid_stat(5).
    private const int StateField = 0;
    private const int ParentField = 1;
    private const int GroupField = 2;
    private const int SessionField = 3;
    private const int TerminalGroupField = 5;
    private const int StartField = 19;

    /// <summary>Whether this program is in the foreground of a terminal, whose keys signal the job, too.</summary>
    public static bool SharesTerminal => OperatingSystem.IsLinux()
        ? StatusOf(Environment.ProcessId) is { } own && own[GroupField] == own[TerminalGroupField]
        : !Console.IsInputRedirected;

    /// <summary>Whether the process still runs. Only Linux says no.</summary>
    public bool IsRunning => Find(Id) == this;

    /// <summary>Whether the process has left the session of this program, on Linux.</summary>
    public bool IsDaemon => StatusOf(Id)?[SessionField] != StatusOf(Environment.ProcessId)?[SessionField];

    /// <returns><see langword="null"/> if Linux says that the process has ended.</returns>
    public static JobProcess? Find(int id)
    {
        if (!OperatingSystem.IsLinux())
            return new JobProcess(id, "");
        return StatusOf(id) is { } status && status[StateField] != "Z" ? new JobProcess(id, status[StartField]) : null;
    }

    /// <summary>The children of some processes, their children, and so on. Only Linux has any.</summary>
    public static List<JobProcess> DescendantsOf(IEnumerable<JobProcess> ancestors)
    {
        if (!OperatingSystem.IsLinux())
            return [];
        var children = AllIds().ToLookup(id => StatusOf(id)?[ParentField]);
        var parents = new Queue<JobProcess>(ancestors);
        var found = new List<JobProcess>();
        while (parents.TryDequeue(out var parent))
        {
            var ids = children[parent.Id.ToString(CultureInfo.InvariantCulture)];
            foreach (var child in ids.Select(Find).OfType<JobProcess>())
            {
                found.Add(child);
                parents.Enqueue(child);
            }
        }

        return found;
    }

    /// <summary>The processes that were started with an environment variable. Only Linux has any.</summary>
    public static IEnumerable<JobProcess> WithVariable(string name, string value)
    {
        if (!OperatingSystem.IsLinux())
            return [];
        return AllIds().Where(HasVariable).Select(Find).OfType<JobProcess>();

        bool HasVariable(int id) => Read(id, "environ").Split('\0').Contains($"{name}={value}");
    }

    /// <summary>Sends a signal. Windows has none, and tells all processes of a console itself.</summary>
    public void Signal(int number)
    {
        if (OperatingSystem.IsWindows() || !IsRunning)
            return;
        try
        {
            if (!SafeProcessHandle.TryOpen(Id, out var process))
                return;
            using (process)
                process.Signal((PosixSignal)number);
        }
        catch (Exception failure) when (failure is Win32Exception or UnauthorizedAccessException)
        {
            // It belongs to another user.
        }
    }

    private static IEnumerable<int> AllIds() => Directory.EnumerateDirectories("/proc")
        .Select(folder => int.TryParse(Path.GetFileName(folder), CultureInfo.InvariantCulture, out var id) ? id : 0)
        .Where(id => id > 0);

    private static string[]? StatusOf(int id)
    {
        var text = Read(id, "stat");
        // The name stands in parentheses, and may contain anything.
        var fields = text[(text.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return fields.Length > StartField ? fields : null;
    }

    /// <returns>An empty text if the process has ended, or if this user may not read the file.</returns>
    private static string Read(int id, string file)
    {
        try
        {
            return File.ReadAllText(string.Create(CultureInfo.InvariantCulture, $"/proc/{id}/{file}"));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
