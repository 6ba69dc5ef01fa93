namespace RaftKv.Sim.Checks;

/// <summary>A check that reads a store within one of its turns. The server is not to blame if that blocks.</summary>
internal static class Inspection
{
    [field: ThreadStatic]
    public static bool IsRunning { get; private set; }

    public static T Run<T>(Func<T> check)
    {
        IsRunning = true;
        try
        {
            return check();
        }
        finally
        {
            IsRunning = false;
        }
    }
}
