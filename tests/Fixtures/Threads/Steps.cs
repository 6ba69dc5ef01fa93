using System.Runtime.CompilerServices;

namespace RaftKv.Threads;

/// <summary>The steps from which the programs are made.</summary>
internal static class Steps
{
    public static Thread Begin(Action code)
    {
        var thread = new Thread(code.Invoke) { IsBackground = true };
        thread.Start();
        return thread;
    }

    /// <summary>Starts a thread, and returns when it waits.</summary>
    public static Thread BeginWait(Action code)
    {
        var thread = Begin(code);
        while (!thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin))
            Thread.Sleep(1);
        return thread;
    }

    /// <summary>Prints a call with its result, or with the type of its exception.</summary>
    public static void Show(Func<object?> call, [CallerArgumentExpression(nameof(call))] string text = "")
    {
        object? result;
        try
        {
            result = call();
        }
        catch (Exception exception)
        {
            result = exception.GetType().Name;
        }

        Console.WriteLine($"{text}: [{result}]");
    }

    public static void Show(Action call, [CallerArgumentExpression(nameof(call))] string text = "") => Show(
        () =>
        {
            call();
            return "returns";
        },
        text);

    /// <summary>Prints how a wait ends after an interrupt.</summary>
    public static void ShowInterrupted(Action wait, [CallerArgumentExpression(nameof(wait))] string text = "")
    {
        var thread = BeginWait(() => Show(wait, $"interrupted {text}"));
        thread.Interrupt();
        thread.Join();
    }
}
