using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Mail;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.InteropServices;
using System.Transactions;

namespace RaftKv.Programs;

/// <summary>Asks what packages ask about their machine and their process when they start.</summary>
internal static class Machine
{
    /// <summary>Checks the answers.</summary>
    public static async Task<int> ProbeAsync(int node)
    {
        var card = NetworkInterface.GetAllNetworkInterfaces()
            .Single(each => each.NetworkInterfaceType != NetworkInterfaceType.Loopback);
        Expect.Equal(
            Dns.GetHostAddresses($"node{node}")[0], card.GetIPProperties().UnicastAddresses[0].Address, "the address");
        var drive = DriveInfo.GetDrives().Single();
        var free = drive.AvailableFreeSpace;
        File.WriteAllBytes("/data/big", new byte[8192]);
        Expect.Equal((free - 8192, "ext4"), (drive.AvailableFreeSpace, drive.DriveFormat), "the disk");
        using var process = Process.GetCurrentProcess();
        Expect.Equal(DateTime.Now, process.StartTime, "the start");
        Expect.Equal(Environment.WorkingSet, process.WorkingSet64, "the size");
        Expect.Equal(null, Environment.GetEnvironmentVariable("OF_THE_REAL_SHELL"), "a variable of the shell");
        Expect.Equal(null, Environment.GetEnvironmentVariable("OWN"), "a variable of another process");
        Environment.SetEnvironmentVariable("OWN", "set");
        Expect.Equal("set", Environment.GetEnvironmentVariables()["OWN"], "an own variable");
        var own = Assembly.GetExecutingAssembly();
        Expect.Equal(Path.Combine(AppContext.BaseDirectory, "Programs.dll"), own.Location, "the location");
        Expect.Equal(own, Assembly.LoadFrom(own.Location), "an own assembly, by its path");

        NativeLibrary.SetDllImportResolver(own, (_, _, _) => 0);
        Expect.Equal(false, NativeLibrary.TryLoad("libz.so.1", out _), "an optional library");
        Expect.Throws<DllNotFoundException>(() => _ = Accelerate(), "a function of an optional library");
        using var first = new Mutex(false, @"Global\single", out var isFirst);
        using var second = new Mutex(false, @"Global\single", out var isSecondFirst);
        Expect.Equal((true, false), (isFirst, isSecondFirst), "a mutex with a name");
        Expect.Equal(true, Mutex.TryOpenExisting(@"Global\single", out _), "opening it");
        await WatchAsync();
        return 0;
    }

    /// <summary>Prints what the runtime would choose anew in each run, or keep from an earlier seed.</summary>
    public static async Task<int> PrintAsync()
    {
        Console.WriteLine($"{GC.GetTotalMemory(false)} {GC.CollectionCount(0)} {Environment.WorkingSet}");
        Console.WriteLine(new Microsoft.AspNetCore.Http.DefaultHttpContext().TraceIdentifier);
        Console.WriteLine($"{new Random().GetHashCode()} {typeof(Machine).GetHashCode()}");
        UseTypeThatOutlivesTheSeed();
        var objects = new ConcurrentDictionary<object, int>(
            Enumerable.Range(0, 20).Select(number => KeyValuePair.Create(new object(), number)));
        Console.WriteLine(string.Join(' ', objects.Select(entry => entry.Value)));
        for (var key = 0; key < 100; key++)
            objects.GetOrAdd(key, static _ => 0); // only the first call in a worker creates the lambda
        var thread = new Thread(() => Console.WriteLine($"thread {Environment.CurrentManagedThreadId}"));
        thread.Start();
        thread.Join();

        ActivitySource.AddActivityListener(new ActivityListener
        {
            ShouldListenTo = source => source.Name == "shop",
            Sample = (ref _) => ActivitySamplingResult.AllData,
            ActivityStarted = started => Console.WriteLine($"started {started.TraceId}"),
        });
        new ActivitySource("shop").StartActivity()?.Stop();
        new Meter("shop").CreateCounter<int>("orders");
        new MeterListener
        {
            InstrumentPublished = (found, _) => Console.Write(found.Meter.Name == "shop" ? "a counter\n" : ""),
        }.Start();

        var signalled = new TaskCompletionSource();
        using var signal = new AutoResetEvent(false);
        ThreadPool.RegisterWaitForSingleObject(signal, (_, _) => signalled.SetResult(), null, -1, true);
        signal.Set();
        await signalled.Task.WaitAsync(TimeSpan.FromSeconds(1));
        Console.WriteLine($"task {signalled.Task.Id}, {Guid.NewGuid()}");
        return 0;
    }

    /// <summary>Each node listens on localhost. It reaches itself there, but nobody reaches the first node.</summary>
    public static async Task<int> ListenLocallyAsync(int node)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 5000);
        listener.Start();
        await Task.Delay(100);
        using var own = new TcpClient("localhost", 5000);
        using var accepted = listener.AcceptSocket();
        Expect.Equal(IPAddress.Loopback, ((IPEndPoint)accepted.RemoteEndPoint!).Address, "the peer");
        if (node == 2)
            new TcpClient("node1", 5000).Dispose();
        await Task.Delay(1000);
        return 0;
    }

    /// <summary>Ends itself in its first two lives.</summary>
    public static int EndTwice()
    {
        var lives = File.Exists("/data/lives") ? File.ReadAllText("/data/lives").Length : 0;
        File.AppendAllText("/data/lives", "x");
        if (lives == 0)
            Environment.FailFast("the cluster has declared this node dead");
        if (lives == 1)
            return 3;
        Console.WriteLine("the third life");
        Thread.Sleep(Timeout.Infinite);
        return 0;
    }

    /// <summary>Asks the runtime's table of interned strings, which the simulator cannot reset between seeds.</summary>
    public static bool HasRunBefore()
    {
        var mark = new string('~', 77);
        var isKnown = string.IsInterned(mark) is not null;
        _ = string.Intern(mark);
        return isKnown;
    }

    /// <summary>Prints the name of a transaction, and a mail with the boundary between its parts.</summary>
    public static int PrintIdentifiers()
    {
        using var transaction = new CommittableTransaction();
        Console.WriteLine(transaction.TransactionInformation.LocalIdentifier);

        var outbox = Directory.CreateDirectory("/data/outbox").FullName;
        using var mail = new MailMessage("shop@shop.test", "customer@shop.test");
        mail.Attachments.Add(Attachment.CreateAttachmentFromString("one book", "invoice"));
        using var sender = new SmtpClient
        {
            DeliveryMethod = SmtpDeliveryMethod.SpecifiedPickupDirectory,
            PickupDirectoryLocation = outbox,
        };
        sender.Send(mail);
        Console.WriteLine(File.ReadAllText(Directory.GetFiles(outbox).Single()));
        return 0;
    }

    /// <summary>Sets a timer that does nothing, for a time that depends on an earlier seed.</summary>
    public static int SetRememberedTimer()
    {
        using var timer = new Timer(_ => { }, null, HasRunBefore() ? 20 : 10, Timeout.Infinite);
        Thread.Sleep(100);
        return 0;
    }

    /// <summary>Sends a value that an earlier seed has left in the framework, and prints nothing.</summary>
    public static async Task<int> SendRememberedAsync()
    {
        using var listener = new TcpListener(IPAddress.Any, 5000);
        listener.Start();
        using var client = new TcpClient("localhost", 5000);
        var secret = HasRunBefore() ? "again" : "first";
        client.GetStream().Write(System.Text.Encoding.ASCII.GetBytes($"header\n{new string('x', 900)} id={secret}"));
        await Task.Delay(1000);
        return 0;
    }

    public static async Task<int> PrintDatesAsync()
    {
        for (var second = 0; second < 24; second++)
        {
            Console.WriteLine($"{DateTime.UtcNow:O}");
            await Task.Delay(1000);
        }

        return 0;
    }

    [DllImport("fast_device")]
    internal static extern int Accelerate();

    /// <summary>Stands for a type of the framework whose static constructor draws a random number.</summary>
    private static void UseTypeThatOutlivesTheSeed()
    {
        if (AppContext.GetData("lazy type") is not Type type)
        {
            var builder = AssemblyBuilder.DefineDynamicAssembly(new("Lazy"), AssemblyBuilderAccess.Run)
                .DefineDynamicModule("Lazy").DefineType("Lazy", TypeAttributes.Public);
            var il = builder.DefineTypeInitializer().GetILGenerator();
            il.Emit(OpCodes.Call, typeof(Guid).GetMethod(nameof(Guid.NewGuid))!);
            il.Emit(OpCodes.Pop);
            il.Emit(OpCodes.Ret);
            AppContext.SetData("lazy type", type = builder.CreateType());
        }

        Activator.CreateInstance(type);
    }

    private static async Task WatchAsync()
    {
        var changes = new ConcurrentQueue<string>();
        using var watcher = new FileSystemWatcher("/data") { IncludeSubdirectories = true, EnableRaisingEvents = true };
        watcher.Created += (_, change) => changes.Enqueue($"+{change.Name}");
        watcher.Changed += (_, change) => changes.Enqueue($"~{change.Name}");
        watcher.Deleted += (_, change) => changes.Enqueue($"-{change.Name}");
        watcher.Renamed += (_, change) => changes.Enqueue($"{change.OldName}>{change.Name}");
        Directory.CreateDirectory("/data/in");
        await Task.Delay(10);
        File.WriteAllBytes("/data/in/a", [1]);
        File.Move("/data/in/a", "/data/b");
        File.Delete("/data/b");
        await Task.Delay(10);
        Expect.Equal("+in +in/a ~in/a in/a>b -b", string.Join(' ', changes.Distinct()), "the changes of files");
    }
}
