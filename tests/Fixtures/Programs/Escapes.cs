using System.Diagnostics;
using System.IO.MemoryMappedFiles;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Reflection;
using System.Runtime.InteropServices;

namespace RaftKv.Programs;

/// <summary>Does what the simulator cannot answer, or what none of its hooks sees.</summary>
internal static class Escapes
{
    private const int NotPermitted = 1;

    [UnmanagedFunctionPointer(CallingConvention.Cdecl, SetLastError = true)]
    private delegate int Function(nint first, nint second, nint third);

    /// <summary>Calls the C library as native code does, on a folder and a port of the test.</summary>
    public static int CallNatively(string folder, int port)
    {
        const int WriteOnly = 1, Create = 0x40, Truncate = 0x200, InterNetwork = 2, Stream = 1, Unix = 1;
        var (file, other) = (Text($"{folder}/kept"), Text($"{folder}/new"));
        var thread = new Thread(() => ExpectRefusal("unlink", file));
        thread.Start();
        thread.Join();
        ExpectRefusal("open", file, WriteOnly);
        ExpectRefusal("open", file, Truncate);
        ExpectRefusal("open", other, Create, 0x1B6);
        ExpectRefusal("truncate", file);
        ExpectRefusal("rename", file, other);
        ExpectRefusal("link", file, other);
        ExpectRefusal("symlink", file, other);
        ExpectRefusal("chmod", file);
        ExpectRefusal("utimes", file);
        ExpectRefusal("mkdir", other, 0x1FF);
        ExpectRefusal("socket", Unix, Stream);
        var address = Marshal.AllocHGlobal(16);
        Marshal.Copy((byte[])[InterNetwork, 0, (byte)(port >> 8), (byte)port, 127, 0, 0, 1], 0, address, 8);
        ExpectRefusal("connect", Call("socket", InterNetwork, Stream), address, 16);
        Expect.Equal(true, Call("open", file) >= 0, "opening a file for reading");
        return 0;
    }

    /// <summary>Finalizers run between seeds, where no hook applies.</summary>
    public static int LeaveTemporaryFile(string folder)
    {
        Console.WriteLine($"a finalizer was refused: {string.IsInterned(RefusalMark()) is not null}");
        Forget($"{folder}/kept");
        GC.Collect();
        return 0;
    }

    public static int LeaveCall()
    {
        Console.WriteLine($"a finalizer has run: {AppContext.TryGetSwitch("finalized", out _)}");
        Connection.Call();
        GC.Collect();
        return 0;
    }

    public static int Use(string feature)
    {
        var other = Path.Combine(AppContext.BaseDirectory, "xunit.v3.assert.dll");
        Console.WriteLine(feature switch
        {
            "udp" => new UdpClient(),
            "mapping" => MemoryMappedFile.CreateFromFile("/data/map", FileMode.Create, null, 4096).CreateViewAccessor(),
            "version" => FileVersionInfo.GetVersionInfo(other).ProductName,
            "assembly-name" => AssemblyName.GetAssemblyName(other).Name,
            "network-changes" => WatchNetwork(),
            "many-assemblies" => LoadAllAndRead(other),
            "library" => Machine.Accelerate(),
            "file" => Assembly.LoadFrom(other),
            "bytes" => Assembly.Load(File.ReadAllBytes(other)),
            _ => Assembly.Load("xunit.v3.assert"),
        });
        return 0;
    }

    /// <summary>Each loaded assembly takes real descriptors, until they reach the numbers of simulated ones.</summary>
    private static string? LoadAllAndRead(string assembly)
    {
        string? product = null;
        foreach (var file in $"{AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")}".Split(':'))
        {
            Assembly.Load(Path.GetFileNameWithoutExtension(file));
            product = FileVersionInfo.GetVersionInfo(assembly).ProductName;
        }

        return product;
    }

    private static bool WatchNetwork()
    {
        NetworkChange.NetworkAddressChanged += Changed;
        NetworkChange.NetworkAvailabilityChanged += Changed;
        NetworkChange.NetworkAddressChanged -= Changed;
        NetworkChange.NetworkAvailabilityChanged -= Changed;
        return NetworkInterface.GetIsNetworkAvailable();

        static void Changed(object? sender, EventArgs change) => Console.WriteLine("changed");
    }

    private static void Forget(string path) => Leftovers.RunInGeneratedFinalizer(() =>
    {
        try
        {
            File.Delete(path);
        }
        catch (UnauthorizedAccessException)
        {
            _ = string.Intern(RefusalMark());
        }
    });

    private static nint Text(string text) => Marshal.StringToCoTaskMemUTF8(text);

    private static void ExpectRefusal(string function, nint first, nint second = 0, nint third = 0)
    {
        var (result, error) = (Call(function, first, second, third), Marshal.GetLastPInvokeError());
        Expect.Equal((-1, NotPermitted), (result, error), function);
    }

    private static int Call(string function, nint first, nint second = 0, nint third = 0) =>
        Marshal.GetDelegateForFunctionPointer<Function>(
            NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), function))(first, second, third);

    /// <summary>The table of interned strings outlasts a seed, which the framework's settings do not.</summary>
    private static string RefusalMark() => new('!', 77);

    /// <summary>Fails its waiting call when it is collected, as a connection of StackExchange.Redis does.</summary>
    private sealed class Connection
    {
        private readonly TaskCompletionSource _answer = new();

        ~Connection()
        {
            AppContext.SetSwitch("finalized", true);
            _answer.SetException(new ObjectDisposedException(nameof(Connection)));
        }

        public static async void Call() => await new Connection()._answer.Task;
    }
}
