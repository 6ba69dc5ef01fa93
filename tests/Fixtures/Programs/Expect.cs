namespace RaftKv.Programs;

/// <summary>Ends a program with an exception if the simulator gives a wrong answer.</summary>
internal static class Expect
{
    public static void Equal<T>(T expected, T actual, string what)
    {
        if (!EqualityComparer<T>.Default.Equals(expected, actual))
            throw new InvalidOperationException($"{what}: expected {expected}, but got {actual}");
    }

    public static void Throws<TException>(Action code, string what)
        where TException : Exception
    {
        try
        {
            code();
        }
        catch (TException)
        {
            return;
        }

        throw new InvalidOperationException($"{what}: expected {typeof(TException).Name}");
    }
}
