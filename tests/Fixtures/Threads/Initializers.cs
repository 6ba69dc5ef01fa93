using static RaftKv.Threads.Steps;

namespace RaftKv.Threads;

/// <summary>Prints what threads see of static initializers that wait, fail or need each other.</summary>
internal static class Initializers
{
    private static readonly Barrier _bothHaveBegun = new(2);
    private static int _attempts;

    public static void Print()
    {
        Together(() => Show(() => Slow<string>.Value), () => Show(() => Slow<string>.Value));
        Together(() => Show(() => Failing.Value), () => Show(() => Failing.Value));
        Show(() => Failing.Value);
        Show(() => _attempts);
        Together(() => _ = Left.Value, () => _ = Right.Value);
        Show(() => Left.Value + Right.Value);
    }

    private static void Together(params Action[] actions) =>
        Array.ForEach(Array.ConvertAll(actions, Begin), thread => thread.Join());

    private static class Slow<T>
    {
        static Slow()
        {
            Value = "half";
            Thread.Sleep(20);
            Value += $" and {typeof(T).Name}";
        }

        public static string Value { get; }
    }

    private static class Failing
    {
        static Failing()
        {
            Thread.Sleep(20);
            Value = ++_attempts == 1 ? throw new IOException("The database is away.") : "loaded";
        }

        public static string Value { get; }
    }

    private static class Left
    {
        static Left()
        {
            _bothHaveBegun.SignalAndWait();
            Value = Right.Value + 1;
        }

        public static int Value { get; }
    }

    private static class Right
    {
        static Right()
        {
            _bothHaveBegun.SignalAndWait();
            Value = Left.Value + 1;
        }

        public static int Value { get; }
    }
}
