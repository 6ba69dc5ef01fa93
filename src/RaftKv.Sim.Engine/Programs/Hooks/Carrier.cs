using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace RaftKv.Sim.Programs;

/// <summary>A real thread that runs only when another one hands over to it.</summary>
internal sealed class Carrier
{
    [ThreadStatic]
    private static Carrier? _current;

    /// <summary>A semaphore of the C library, because the runtime's own waits are simulated.</summary>
    private readonly long[] _turn = GC.AllocateArray<long>(16, pinned: true);

    /// <summary>What the parked thread must do for another one, in place of going on.</summary>
    private Action? _question;

    public Carrier() => _ = sem_init(_turn, 0, 0);

    /// <summary>The carrier of the current thread.</summary>
    public static Carrier Current => _current ??= new Carrier();

    /// <summary>Makes this object the carrier of the current thread.</summary>
    public void Adopt() => _current = this;

    /// <summary>Lets the thread go on. The caller must then park or end its own thread.</summary>
    public void Resume() => _ = sem_post(_turn);

    /// <summary>Blocks the current thread, which must be this carrier's, until another thread resumes it.</summary>
    public void Park()
    {
        AwaitTurn();
        while (_question is { } question)
        {
            _question = null;
            question();
            AwaitTurn();
        }
    }

    /// <summary>Calls a function on this carrier's thread, which is parked and stays so.</summary>
    public T Ask<T>(Func<T> function)
    {
        var caller = Current;
        T answer = default!;
        ExceptionDispatchInfo? failure = null;
        _question = () =>
        {
            try
            {
                answer = function();
            }
            catch (Exception exception)
            {
                failure = ExceptionDispatchInfo.Capture(exception);
            }

            caller.Resume();
        };
        Resume();
        caller.AwaitTurn();
        failure?.Throw();
        return answer;
    }

    private void AwaitTurn()
    {
        while (sem_wait(_turn) != 0)
        {
            // A signal has interrupted the wait.
        }
    }

    [DllImport("libc")]
    private static extern int sem_init(long[] semaphore, int isShared, uint value);

    [DllImport("libc")]
    private static extern int sem_post(long[] semaphore);

    [DllImport("libc")]
    private static extern int sem_wait(long[] semaphore);
}
