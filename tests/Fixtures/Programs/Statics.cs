namespace RaftKv.Programs;

/// <summary>Static fields of all kinds, which must be new in each process.</summary>
internal static class Statics
{
    private static readonly List<int> _nodes = [];
    private static volatile int _starts;
    private static readonly int _initialized = Initialize();

    [ThreadStatic]
    private static int _onThread;

    public static int Check(int node)
    {
        _nodes.Add(node);
        var count = Interlocked.Increment(ref _starts);
        var generic = ++Generic<string>.Count + ++Generic<int>.Count + ++Generic<(int, string)>.Count;
        _onThread++;
        var onOtherThread = 0;
        var thread = new Thread(() => onOtherThread = ++_onThread);
        thread.Start();
        thread.Join();
        var text = $"{string.Join(' ', _nodes)}, {count}, {generic}, {_initialized}, {_onThread}, {onOtherThread}, "
            + $"{WithConstructor.Log.Count}";
        Console.WriteLine(text);
        if (text != $"{node}, 1, 3, 7, 1, 1, 1")
            throw new InvalidOperationException($"Another process has left traces: {text}");
        Thread.Sleep(Timeout.Infinite);
        return 0;
    }

    private static int Initialize() => 7;

    private static class Generic<T>
    {
        public static int Count { get; set; }
    }

    private static class WithConstructor
    {
        static WithConstructor() => Log.Add("once");

        public static List<string> Log { get; } = [];
    }
}
