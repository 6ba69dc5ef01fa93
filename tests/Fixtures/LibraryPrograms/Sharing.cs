using System.Collections.Concurrent;
using System.Diagnostics;

namespace RaftKv.LibraryPrograms;

/// <summary>Does what packages do with locks, collections and permissions.</summary>
internal static class Sharing
{
    public static void Check()
    {
        foreach (var shared in new object[] { string.Intern("queue"), typeof(Sharing) })
        {
            Trace.Assert(Monitor.TryEnter(shared, 1), "another host has the lock");
            var other = new Thread(() => Trace.Assert(!Monitor.TryEnter(shared, 1), "two threads have the lock"));
            other.Start();
            other.Join();
        }

        if (OperatingSystem.IsWindows())
            return;
        const UnixFileMode Own = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        Trace.Assert(!File.GetUnixFileMode("/data").HasFlag(UnixFileMode.OtherWrite));
        Trace.Assert(Directory.CreateDirectory("/data/private", Own).UnixFileMode == Own);
        File.WriteAllText("/data/private/file", "");
        File.SetUnixFileMode("/data/private/file", UnixFileMode.UserRead);
        Trace.Assert(File.GetUnixFileMode("/data/private/file") == UnixFileMode.UserRead);
    }

    /// <summary>The compiler creates the lambda's delegate only in a worker's first seed.</summary>
    public static void UseLambda()
    {
        var squares = new ConcurrentDictionary<int, int>();
        for (var key = 0; key < 200; key++)
            Console.WriteLine(squares.GetOrAdd(key, static each => each * each) + squares.Count);
    }

    public static void Race()
    {
        var seen = new ConcurrentDictionary<int, bool>();
        Task.WaitAll(Task.Run(Claim), Task.Run(Claim));

        void Claim()
        {
            for (var key = 0; key < 200; key++)
                Trace.Assert(seen.ContainsKey(key) || seen.TryAdd(key, true), "two threads were first");
        }
    }
}
