using System.Runtime.InteropServices;
using System.Text;

namespace RaftKv.Sim.Programs;

/// <summary>
/// The files in which Linux describes a machine and a process. The real ones differ from run to run, so a program sees
/// only these.
/// </summary>
internal static class SystemFiles
{
    private const long Kilobytes = MachineCalls.ProcessBytes >> 10;

    private static readonly string[] _sizes = ["VmPeak", "VmSize", "VmHWM", "VmRSS", "VmData"];

    /// <summary>Returns the content of such a file; null: there is none of this name.</summary>
    public static string? TextOf(ProgramProcess process, string name)
    {
        var (host, number) = (process.Host.Node, ProcessCalls.GetPid());
        return name.Replace($"/proc/{number}/", "/proc/self/", StringComparison.Ordinal) switch
        {
            // Field 22 is the start, in hundredths of a second since the boot. The sizes follow.
            "/proc/self/stat" => $"{number} (dotnet) S 1 {number} {number} 0 -1 0 0 0 0 0 0 0 0 0 20 0 1 0 "
                + $"{process.StartTicks / (TimeSpan.TicksPerSecond / 100)} {MachineCalls.ProcessBytes} {Kilobytes / 4} "
                + $"{long.MaxValue}{string.Concat(Enumerable.Repeat(" 0", 27))}\n",
            "/proc/self/status" => $"Name:\tdotnet\nPid:\t{number}\nVmStk:\t132 kB\nVmSwap:\t0 kB\n"
                + string.Concat(_sizes.Select(size => $"{size}:\t{Kilobytes} kB\n")),
            "/proc/self/cmdline" => $"dotnet\0{string.Join('\0', process.Host.Arguments)}\0",
            "/proc/self/mountinfo" => "1 1 8:1 / / rw - ext4 /dev/sda1 rw\n",
            "/proc/meminfo" => $"MemTotal: {MachineCalls.MemoryBytes >> 10} kB\n"
                + $"MemFree: {MachineCalls.MemoryBytes >> 11} kB\nMemAvailable: {MachineCalls.MemoryBytes >> 11} kB\n",
            "/etc/hostname" => $"{host.Name}\n",
            "/etc/machine-id" => $"{host.Index + 1:x32}\n",
            _ => null,
        };
    }

    /// <summary>Opens a text as a real file without a name, which is only in memory.</summary>
    public static nint Open(string text)
    {
        var descriptor = CreateInMemory([0], 0);
        var bytes = Encoding.UTF8.GetBytes(text);
        _ = WriteAt(descriptor, bytes, bytes.Length, 0);
        return descriptor;
    }

    [DllImport("libc", EntryPoint = "memfd_create")]
    private static extern int CreateInMemory(byte[] name, uint flags);

    [DllImport("libc", EntryPoint = "pwrite")]
    private static extern nint WriteAt(int descriptor, byte[] bytes, nint length, long offset);
}
